package admin

import (
	"context"
	"fmt"
	"regexp"
	"unicode/utf8"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// maxNoteBytes keeps a deployment small, since every host reads it whole at each change.
const maxNoteBytes = 1000

var gitCommit = regexp.MustCompile(`^[0-9a-f]{7,64}(-dirty)?$`)

func checkProvenance(req *api.DeployRequest) error {
	switch {
	case req.Commit != "" && !gitCommit.MatchString(req.Commit):
		return broker.ErrInvalid.With("the commit must be 7 to 64 lower-case hexadecimal digits, optionally followed by -dirty, got %.80q", req.Commit)
	case len(req.Note) > maxNoteBytes:
		return broker.ErrInvalid.With("the note has %d bytes: shorten it to %d", len(req.Note), maxNoteBytes)
	case !utf8.ValidString(req.Note):
		return broker.ErrInvalid.With("the note must be UTF-8")
	}
	return nil
}

// unrecordedNoteWarnings says that a deploy which changed nothing has not stored its note.
func (d *rollout) unrecordedNoteWarnings(ctx context.Context) []string {
	current, err := d.broker.Deployment(ctx, d.req.Plugin)
	if v, _ := current.Version(d.version.Digest); err != nil || d.req.Note == "" || d.req.Note == v.Note {
		return nil
	}
	return []string{fmt.Sprintf("the note is not recorded, because version %s was already deployed", model.ShortDigest(d.version.Digest))}
}

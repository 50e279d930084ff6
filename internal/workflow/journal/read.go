package journal

import (
	"context"
	"fmt"

	"parley/internal/model"
)

// Store has the journals.
type Store interface {
	// ReadJournal returns a job's pages, starting at index first. If mail is true, it also returns the job's oldest mail. It returns ErrUnknownJob if
	// the job has no journal.
	ReadJournal(ctx context.Context, queue, uid string, first int, mail bool) (model.JournalPart, error)
}

// Read returns the journal of a job. It fails with broker.ErrUnknownJob if the job has none.
func Read(ctx context.Context, store Store, queue, id, uid string) (*Journal, error) {
	j, _, err := CatchUp(ctx, store, New(id), queue, uid, false)
	return j, err
}

// maxRereads bounds how often a read begins again because the workflow has restarted meanwhile.
const maxRereads = 5

// CatchUp adds the pages that j lacks, or replaces it if it is of another history. It returns the last part that it read.
func CatchUp(ctx context.Context, store Store, j *Journal, queue, uid string, mail bool) (*Journal, model.JournalPart, error) {
	for rereads := 0; rereads < maxRereads; {
		part, err := store.ReadJournal(ctx, queue, uid, j.Pages, mail)
		continues := true
		for i := 0; err == nil && continues && i < len(part.Read); i++ {
			continues, err = j.addPage(part.Read[i])
		}
		stored := ParsePosition(part.Position)
		switch {
		case err != nil:
			return nil, part, err
		case continues && j.Pages > 0 && j.Stamp == stored.Stamp:
			j.Head = part.JournalHead
			j.ReadRetries(stored)
			return j, part, nil
		case !continues || len(part.Read) == 0 || j.Pages >= part.Pages:
			j, rereads = New(j.JobID), rereads+1
		}
	}
	return nil, model.JournalPart{}, fmt.Errorf("%w: its pages do not follow each other", errDamaged)
}

package deadlettercmd

import (
	"cmp"
	"slices"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/model"
	"parley/internal/text/english"
)

// movedTogether keeps each remote request small.
const movedTogether = 100

// moveMatches resubmits the selected dead letters to another queue. It stores no job, because a repeat continues where it stopped.
func (r *resubmission) moveMatches(cmd *cobra.Command, c *cmdutil.Link, path string) error {
	if _, err := c.Admin.Resubmit(cmd.Context(), api.ResubmitRequest{Path: path, To: r.to}); err != nil { // checks the target and the role
		return err
	}
	var seqs []int64
	ids := map[int64]string{}
	skipped, err := c.Admin.EachDeadLetter(cmd.Context(), api.DeadLettersRequest{Path: path, Filter: r.choice.Filter}, func(m api.Message) bool {
		if m.Stored.Dead == nil || m.Stored.Dead.Reason != model.ReasonEdited {
			seqs, ids[m.SequenceNumber] = append(seqs, m.SequenceNumber), m.MessageID
		}
		return true
	})
	if err != nil {
		return err
	}
	r.out.WarnSkipped(skipped)
	summary := api.ResubmitSummary{Path: path, Letters: int64(len(seqs)), DryRun: r.dryRun}
	if r.dryRun {
		return r.out.Object(cmd, summary, "path", path, "would be resubmitted", summary.Letters)
	}
	if len(seqs) > 0 {
		if err := r.sure.Ask("moves %s of %s to %s", english.Plural(len(seqs), "dead letter"), path, r.to); err != nil {
			return err
		}
	}
	p := r.out.Rows(cmd, "DEAD LETTER", "NEW SEQ", "MESSAGE ID", "ERROR")
	t := term.Tally{All: len(seqs), Noun: "dead letter", Verb: "resubmitted"}
	progress := r.out.Progress("resubmitting the dead letters of "+path, t.All)
	for chunk := range slices.Chunk(seqs, movedTogether) {
		expected := map[int64]string{}
		for _, seq := range chunk {
			expected[seq] = ids[seq]
		}
		var results []api.Resubmitted
		results, err = c.Admin.Resubmit(broker.WithMessageIDs(cmd.Context(), expected), api.ResubmitRequest{Path: path, SequenceNumbers: chunk, To: r.to, Progress: progress.Add})
		for _, result := range results {
			if t.Note(result.Err); result.Err != nil {
				resubmitRow(r.out, p, result)
			}
		}
		if err != nil {
			break
		}
	}
	progress.End()
	summary.Moved, summary.Refused = int64(t.Done), int64(t.Refused)
	writeErr := cmp.Or(p.End(""), r.out.Object(cmd, summary, "path", path, "resubmitted", summary.Moved, "rejected", summary.Refused))
	return cmp.Or(t.Result(cmd.Context(), err), writeErr)
}

package workflow

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"parley/broker"
)

// Store is the part of broker.Workflows that has the journals.
type Store interface {
	// ReadJournal is as in broker.Workflows.
	ReadJournal(ctx context.Context, queue, uid string, first int, mail bool) (broker.JournalPart, error)
}

// position is the state of a workflow that changes without an entry, so that waiting and repeating requests do not fill the journal.
type position struct {
	stamp     uint64 // of the last page
	sent      int    // children up to this command have got the current round of requests
	holdUntil int64  // no request is sent before, because a queue has rejected one
	repeatAt  int64  // when the next round begins
	behind    bool   // the function has not been fed all outcomes
}

// notBehind is a part of a position that claims to be behind. That makes a host of release cf3bcd95 run the function, which postpones the job,
// before it would start a child without its options.
const notBehind = "N."

// encode returns the position of a commit of j.
func (p *position) encode(j *Journal) string {
	claimsBehind := !p.behind && len(j.childOptions) > 0
	var behind uint64
	if p.behind || claimsBehind {
		behind = 1
	}
	b := make([]byte, 0, 48)
	for _, n := range [...]uint64{p.stamp, uint64(p.sent), uint64(p.holdUntil), uint64(p.repeatAt), behind} {
		b = append(strconv.AppendUint(b, n, 36), '.')
	}
	if claimsBehind {
		b = append(b, notBehind...)
	}
	if n := j.nextStep(); n != 0 {
		if step := j.command(n); step.kind == kindStep && step.number > 0 {
			b = append(b, attemptLimitPart(step.number)...)
		}
	}
	if j.stepsCountAlone() {
		b = fmt.Appendf(b, "E%d.", j.worker.deliveryCount)
	}
	return string(j.worker.appendTo(j.retries.appendTo(b)))
}

// attemptLimitPart is the part of a position with the next step's own limit. A crash is reported without the journal.
func attemptLimitPart(attempts int64) string {
	return "L" + strconv.FormatInt(attempts, 10) + "."
}

func parsePosition(text string) position {
	var n [5]uint64
	for i := range n {
		var digits string
		digits, text, _ = strings.Cut(text, ".")
		n[i], _ = strconv.ParseUint(digits, 36, 64) // a damaged stamp matches no page
	}
	return position{n[0], int(n[1]), int64(n[2]), int64(n[3]), n[4] == 1 && !strings.HasPrefix(text, notBehind)}
}

// Read returns the journal of a job. It fails with broker.ErrUnknownJob if the job has none.
func Read(ctx context.Context, store Store, queue, id, uid string) (*Journal, error) {
	j, _, err := catchUp(ctx, store, newJournal(id), queue, uid, false)
	return j, err
}

// maxRereads bounds how often a read begins again because the workflow has restarted meanwhile.
const maxRereads = 5

// catchUp adds the pages that j lacks, or replaces it if it is of another history. It returns the last part that it read.
func catchUp(ctx context.Context, store Store, j *Journal, queue, uid string, mail bool) (*Journal, broker.JournalPart, error) {
	for rereads := 0; rereads < maxRereads; {
		part, err := store.ReadJournal(ctx, queue, uid, j.pages, mail)
		continues := true
		for i := 0; err == nil && continues && i < len(part.Read); i++ {
			continues, err = j.addPage(part.Read[i])
		}
		switch {
		case err != nil:
			return nil, part, err
		case continues && j.pages > 0 && j.stamp == parsePosition(part.Position).stamp:
			j.head = part.JournalHead
			j.readRetries(part.Position)
			return j, part, nil
		case !continues || len(part.Read) == 0 || j.pages >= part.Pages:
			j, rereads = newJournal(j.jobID), rereads+1
		}
	}
	return nil, broker.JournalPart{}, fmt.Errorf("%w: its pages do not follow each other", errDamaged)
}

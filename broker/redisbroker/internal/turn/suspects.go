package turn

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

// A process runs one suspect of a crash at a time, over all its queues. Other messages run beside it as usual. See lazy/suspects.lua.

const (
	// suspectPause is the least mean time until a suspect that had to wait is fetched again. A large body adds suspectPausePerByte.
	suspectPause        = 250 * time.Millisecond
	suspectPausePerByte = time.Microsecond

	// claimRetention only removes the keys of processes that are gone. Each suspect that asks prolongs it.
	claimRetention = time.Hour

	// suspectWaits is the Reason of a release that delays a suspect.
	suspectWaits = "parley.suspect"
)

// screenSuspects sets aside the suspects of rep that the reader's process may not run now. holder names who holds a unit in Redis.
func (r *Reader) screenSuspects(ctx context.Context, t *turnReply, rep *broker.TurnReply, holder func(*broker.Unit) string) {
	if r.process == "" || !slices.ContainsFunc(t.units, func(h *held) bool { return h.suspect }) {
		return
	}
	asked := false // whatever the first answer, the process then runs a suspect
	rep.Units = slices.DeleteFunc(rep.Units, func(u *broker.Unit) bool {
		if !r.held[u.ID].suspect {
			return false
		}
		admitted := !asked && r.admitSuspect(ctx, holder(u), u.Messages[0].Ref)
		asked = true
		if admitted {
			return false
		}
		pause := suspectPause + time.Duration(len(u.Messages[0].Body))*suspectPausePerByte
		r.aside = append(r.aside, broker.Settlement{Unit: u, Verdict: broker.VerdictRelease, Refund: true, Reason: suspectWaits, Pause: pause})
		rep.Again = true
		return true
	})
}

// admitSuspect reports whether the process may run the message now, and records that it does. After an error the message waits and asks again.
func (r *Reader) admitSuspect(ctx context.Context, holder, ref string) bool {
	message := strings.Join([]string{r.key, holder, ref}, "\n")
	claim := rand.Text() + "\n" + message // so that a second delivery to the same holder is another claim
	standing := r.claimProcess(ctx, claim, "")
	if standing != claim {
		_, other, _ := strings.Cut(standing, "\n")
		if other != message {
			if runs, err := r.holdsSuspect(ctx, other, false); runs || err != nil {
				return false
			}
		}
		if r.claimProcess(ctx, claim, standing) != claim {
			return false
		}
	}
	begun, _ := r.holdsSuspect(ctx, message, true)
	return begun
}

// claimProcess replaces the claim ended, and returns the one that stands, or "" after an error.
func (r *Reader) claimProcess(ctx context.Context, claim, ended string) string {
	conn := r.readers.conn
	answer, _ := conn.Repeat(ctx, "suspect_claim", conn.Keys().Key("version"), record.Escape(r.process), claim, ended, claimRetention.Milliseconds())
	standing, _ := answer.(string)
	return standing
}

// holdsSuspect calls the script suspect. message has the queue's key, the holder and the ref, a line each.
func (r *Reader) holdsSuspect(ctx context.Context, message string, begins bool) (bool, error) {
	lines := strings.Split(message, "\n")
	if len(lines) != 3 {
		return false, nil
	}
	answer, err := r.readers.conn.Repeat(ctx, "suspect", lines[0], r.readers.conn.Now(), lines[1], lines[2], record.Flag(begins))
	return answer == int64(1), err
}

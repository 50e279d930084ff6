package turn

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

// A process runs one suspect of a crash at a time, over all its queues, and no bystander beside it. Other messages run as usual. See lazy/suspects.lua.

const (
	// suspectPause is the least mean time until a suspect that had to wait is fetched again. A large body adds suspectPausePerByte.
	suspectPause        = 250 * time.Millisecond
	suspectPausePerByte = time.Microsecond

	// claimLifetime ends the wait for a handler that never ends, or that itself waits for a message that it keeps out.
	claimLifetime = time.Hour

	// claimsCheckedAtOnce bounds the round trips that a delivery spends on ended claims.
	claimsCheckedAtOnce = 50

	// suspectWaits is the Reason of a release that delays a suspect.
	suspectWaits = "parley.suspect"
)

// screenSuspects sets aside the units of rep that the reader's process may not run now. holder returns how the name of a unit's holder begins.
func (r *Reader) screenSuspects(ctx context.Context, t *turnReply, rep *broker.TurnReply, holder func(*broker.Unit) string) {
	if r.process == "" || !slices.ContainsFunc(t.units, func(h *held) bool { return h.suspicion != record.Unsuspected }) {
		return
	}
	describe := func(u *broker.Unit) string { return strings.Join([]string{r.key, holder(u), u.Messages[0].Ref}, "\n") }
	var bystanders []string
	var firstSuspect *broker.Unit
	for _, u := range rep.Units {
		switch r.held[u.ID].suspicion {
		case record.Bystander:
			bystanders = append(bystanders, describe(u))
		case record.Suspect:
			firstSuspect = cmp.Or(firstSuspect, u)
		}
	}
	bystandersRun := len(bystanders) > 0 && r.admitBystanders(ctx, bystanders)
	suspectRuns := firstSuspect != nil && !bystandersRun && r.admitSuspect(ctx, describe(firstSuspect))
	rep.Units = slices.DeleteFunc(rep.Units, func(u *broker.Unit) bool {
		switch suspicion := r.held[u.ID].suspicion; {
		case suspicion == record.Unsuspected, suspicion == record.Bystander && bystandersRun, u == firstSuspect && suspectRuns:
			return false
		}
		pause := suspectPause + time.Duration(len(u.Messages[0].Body))*suspectPausePerByte
		r.aside = append(r.aside, broker.Settlement{Unit: u, Verdict: broker.VerdictRelease, Refund: true, Reason: suspectWaits, Pause: pause})
		rep.Again = true
		return true
	})
}

// returnWaitingSuspects releases what screenSuspects set aside before the units of rep start. If one of those killed the process first,
// a message that never ran would be counted (G9). After a failure the reader has lost its units, and its next turn says why.
func (r *Reader) returnWaitingSuspects(ctx context.Context, rep *broker.TurnReply) {
	if !slices.ContainsFunc(r.aside, func(s broker.Settlement) bool { return s.Reason == suspectWaits }) {
		return
	}
	if _, err := r.turn(ctx, broker.TurnRequest{}); err != nil {
		r.unreported, rep.Units = err, nil
	}
}

// admitBystanders lets them run after an error too, because one crash must not hold a queue up.
func (r *Reader) admitBystanders(ctx context.Context, messages []string) bool {
	claimed, err := r.claimProcess(ctx, record.Bystander, messages)
	return claimed || err != nil
}

// admitSuspect reports whether the process may run the message now, and records that it does. After an error the message waits and asks again.
func (r *Reader) admitSuspect(ctx context.Context, message string) bool {
	if claimed, _ := r.claimProcess(ctx, record.Suspect, []string{message}); !claimed {
		return false
	}
	begun, _ := r.holdsSuspect(ctx, message, true)
	return begun
}

// claimProcess removes the claims in the way that have ended, and reports whether those of the messages stand.
func (r *Reader) claimProcess(ctx context.Context, as record.Suspicion, messages []string) (bool, error) {
	var claims []any
	for _, message := range messages {
		claims = append(claims, rand.Text()+"\n"+message) // so that a second delivery to the same holder is another claim
	}
	conn, ended := r.readers.conn, ""
	for range claimsCheckedAtOnce {
		args := append([]any{record.Escape(r.process), record.Flag(as == record.Suspect), ended, claimLifetime.Milliseconds()}, claims...)
		answer, err := conn.Repeat(ctx, "suspect_claim", conn.Keys().Key("version"), args...)
		inTheWay, _ := answer.(string)
		if inTheWay == "" {
			return err == nil, err
		}
		if _, other, _ := strings.Cut(inTheWay, "\n"); !slices.Contains(messages, other) {
			if runs, err := r.holdsSuspect(ctx, other, false); runs || err != nil {
				return false, err
			}
		}
		ended = inTheWay
	}
	return false, nil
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

package turn

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// A process runs a limited number of suspects of a crash, over all its queues. Other messages run as usual. See lazy/suspects.lua and suspect_claim.lua.

const (
	// suspectPause is the least mean time until a suspect that had to wait is fetched again. A large body adds suspectPausePerByte.
	suspectPause        = 250 * time.Millisecond
	suspectPausePerByte = time.Microsecond

	// claimLifetime ends the wait for a handler that never ends, or that itself waits for a message that it keeps out.
	claimLifetime = time.Hour

	// maxRunningSuspects bounds the work of the scripts, which check each of them.
	maxRunningSuspects = 256

	// suspectWaits is the Reason of a release that delays a suspect.
	suspectWaits = "parley.suspect"

	claimEnded = "ended" // a state in the reply of the script suspect
	checkOnly  = ""      // in place of its argument room
)

// claim is a process's right to run a suspect during one delivery.
type claim struct {
	nonce    string // so that a second delivery to the same holder is another claim
	queueKey string
	holder   string // how the name of the reader or lock token begins
	ref      string
	group    string
}

func (c claim) String() string {
	return strings.Join([]string{c.nonce, c.queueKey, c.holder, c.ref, c.group}, "\n")
}

func parseClaim(text string) (claim, bool) {
	lines := strings.Split(text, "\n")
	if len(lines) != 5 {
		return claim{}, false
	}
	return claim{nonce: lines[0], queueKey: lines[1], holder: lines[2], ref: lines[3], group: lines[4]}, true
}

func (c claim) isForSameMessage(other claim) bool {
	return c.queueKey == other.queueKey && c.ref == other.ref
}

// screenSuspects sets aside the units of rep that the reader's process may not run now. holder returns how the name of a unit's holder begins.
func (r *Reader) screenSuspects(ctx context.Context, t *turnReply, rep *model.TurnReply, holder func(*model.Unit) string) {
	if r.process == "" || !slices.ContainsFunc(t.units, func(h *held) bool { return h.isSuspect }) {
		return
	}
	var wanted []claim
	for _, u := range rep.Units {
		if r.held[u.ID].isSuspect && len(wanted) < maxRunningSuspects {
			wanted = append(wanted, claim{nonce: rand.Text(), queueKey: r.key, holder: holder(u), ref: u.Messages[0].Ref, group: u.Group})
		}
	}
	admittedRefs, _ := r.admitSuspects(ctx, wanted) // after an error they wait, and ask again
	waitingGroups := map[string]bool{}              // lock tokens can hold several messages of a group, and none may overtake
	rep.Units = slices.DeleteFunc(rep.Units, func(u *model.Unit) bool {
		mayRun := !r.held[u.ID].isSuspect || admittedRefs[u.Messages[0].Ref]
		if mayRun && !waitingGroups[u.Group] {
			return false
		}
		waitingGroups[u.Group] = u.Group != ""
		pause := suspectPause + time.Duration(len(u.Messages[0].Body))*suspectPausePerByte
		r.aside = append(r.aside, model.Settlement{Unit: u, Verdict: model.VerdictRelease, Refund: true, Reason: suspectWaits, Pause: pause})
		rep.Again = true
		return true
	})
}

// returnWaitingSuspects releases what screenSuspects set aside before the units of rep start. If one of those killed the process first,
// a message that never ran would be counted (G9). After a failure the reader has lost its units, and its next turn says why.
func (r *Reader) returnWaitingSuspects(ctx context.Context, rep *model.TurnReply) {
	if slices.ContainsFunc(r.aside, func(s model.Settlement) bool { return s.Reason == suspectWaits }) {
		r.returnAside(ctx, rep)
	}
}

// returnAside settles the units that were set aside, in a call of its own.
func (r *Reader) returnAside(ctx context.Context, rep *model.TurnReply) {
	if _, err := r.turn(ctx, model.TurnRequest{}); err != nil {
		r.unreported, rep.Units = err, nil
	}
}

// admitSuspects returns the refs of those wanted messages that the process may run now, and records that it does.
func (r *Reader) admitSuspects(ctx context.Context, wanted []claim) (map[string]bool, error) {
	granted, room, err := r.claimProcess(ctx, wanted)
	if len(granted) == 0 {
		return nil, err
	}
	_, states, err := r.checkClaims(ctx, r.key, granted, room)
	admittedRefs := map[string]bool{}
	for i, state := range states {
		admittedRefs[granted[i].ref] = state != claimEnded
	}
	return admittedRefs, err
}

// claimProcess returns the wanted claims that stand, and for how many more there is room.
func (r *Reader) claimProcess(ctx context.Context, wanted []claim) (granted []claim, room string, err error) {
	ended, crashedElsewhere, err := r.endedClaims(ctx, wanted)
	if err != nil {
		return nil, "", err
	}
	crashed, states, err := r.checkClaims(ctx, r.key, wanted, checkOnly)
	if err != nil {
		return nil, "", err
	}
	args := []any{r.readers.conn.Now(), record.Escape(r.process), max(crashed, crashedElsewhere), claimLifetime.Milliseconds(), maxRunningSuspects, len(ended)}
	for _, c := range ended {
		args = append(args, c.String())
	}
	for i, c := range wanted {
		if states[i] != claimEnded {
			args = append(args, c.String(), states[i])
		}
	}
	reply, err := r.readers.conn.RepeatStrings(ctx, "suspect_claim", r.readers.conn.Keys().Key("version"), args...)
	if err != nil || len(reply) == 0 {
		return nil, "", err
	}
	return slices.DeleteFunc(wanted, func(c claim) bool { return !slices.Contains(reply[1:], c.String()) }), reply[0], nil
}

// endedClaims returns the claims of the process whose deliveries are over, and the time of the last crash on the queues of all its claims.
func (r *Reader) endedClaims(ctx context.Context, wanted []claim) (ended []claim, lastCrash int64, err error) {
	client := r.readers.conn
	stored, err := client.Redis().HGetAll(ctx, client.Keys().Key("hosts")+":suspects:"+record.Escape(r.process)).Result()
	if err != nil {
		return nil, 0, err
	}
	byQueue := map[string][]claim{}
	for text := range stored {
		if c, ok := parseClaim(text); ok {
			byQueue[c.queueKey] = append(byQueue[c.queueKey], c)
		}
	}
	for queueKey, claims := range byQueue {
		crashed, states, err := r.checkClaims(ctx, queueKey, claims, checkOnly)
		if err != nil {
			return nil, 0, err
		}
		lastCrash = max(lastCrash, crashed)
		for i, c := range claims {
			if wasRedelivered := slices.ContainsFunc(wanted, c.isForSameMessage); wasRedelivered || states[i] == claimEnded {
				ended = append(ended, c)
			}
		}
	}
	return ended, lastCrash, nil
}

// checkClaims calls the script suspect for claims on one queue.
func (r *Reader) checkClaims(ctx context.Context, queueKey string, claims []claim, room string) (crashed int64, states []string, err error) {
	args := []any{r.readers.conn.Now(), room}
	for _, c := range claims {
		args = append(args, c.holder, c.ref, c.group)
	}
	reply, err := r.readers.conn.RepeatStrings(ctx, "suspect", queueKey, args...)
	if err != nil {
		return 0, nil, err
	}
	if len(reply) != 1+len(claims) {
		return 0, nil, corruptTurn(r.queue)
	}
	return record.Int(reply[0]), reply[1:], nil
}

package transmit

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// TransmitRun is how many entries of a transmission stream are moved per batch of three calls. One at a time, a stream would carry only a few
// hundred per second, and the backlog from an outage would take longer than the outage.
const TransmitRun = 64

// ParseRun parses the entries after the word ENTRY in a reply of txhead.
func ParseRun(a []string) []Transmission {
	era := a[0]
	flags, server, _ := strings.Cut(a[1], "|")
	var run []Transmission
	for i := 2; i+2 < len(a); {
		from := i + 3
		i = from + int(record.Int(a[i+2]))
		run = append(run, Transmission{ID: a[from-3], Digest: a[from-2], era: era, flags: flags, server: server, Fields: conn.ToMap(a[from:i])})
	}
	return run
}

// transmitSome delivers a run to its target in one call, and removes what arrived from the source in another. If the target does not simply
// accept the first entry, it handles that reply. It returns how many were delivered, and when to try again.
func (t *Transmitter) transmitSome(ctx context.Context, prefix, target string, run []Transmission) (through int, next int64, err error) {
	if q, ok := strings.CutPrefix(target, "command:"); ok {
		if err := t.command(ctx, record.Unescape(q), run[0].Fields); err != nil {
			next, err = t.transmitFail(ctx, prefix, target, err.Error(), "")
			return 0, next, err
		}
		return 1, 0, t.TransmitDone(ctx, prefix, target, "done", "", "", run[0])
	}
	queue, why, err := t.transmitTo(ctx, target)
	if err != nil {
		return 0, 0, err
	}
	if queue == "" {
		if strings.HasPrefix(target, "queue:") {
			gone := wanted(run)
			return len(gone), 0, t.TransmitDone(ctx, prefix, target, "bury", model.ReasonForwardNotFound, record.Escape(why), gone...)
		}
		if t.isDeletedWorkflow(target) {
			return 1, 0, t.TransmitDone(ctx, prefix, target, "lost", "-8470", "The queue of the workflow has been deleted.", run[0])
		}
		next, err = t.transmitFail(ctx, prefix, target, why, "")
		return 0, next, err
	}
	for i := range run {
		if err := t.checkArrival(ctx, &run[i]); err != nil {
			return 0, 0, err
		}
	}
	through, answer, err := t.Arrive(ctx, prefix+target, queue, run)
	if err != nil {
		return 0, 0, err
	}
	if through > 0 {
		what, code, text := "done", "", ""
		if answer[0] == "skipped" {
			what, code, text = "bury", answer[1], answer[2]
		}
		return through, 0, t.TransmitDone(ctx, prefix, target, what, code, text, run[:through]...)
	}
	next, err = t.arrived(ctx, prefix, target, queue, &run[0], answer)
	return 0, next, err
}

// wanted returns the leading entries of a run that must be delivered. From the first obsolete entry on, entries have no fields.
func wanted(run []Transmission) []Transmission {
	if i := slices.IndexFunc(run, func(e Transmission) bool { return len(e.Fields) == 0 }); i >= 0 {
		return run[:i]
	}
	return run
}

// checkArrival checks a body whose service may have been unknown when it was sent.
func (t *Transmitter) checkArrival(ctx context.Context, e *Transmission) (err error) {
	m := e.Fields
	if m["code"] != "" || m["k"] != string(broker.KindApp) {
		return nil
	}
	rest, _ := record.ParseRest(m["rest"])
	ep := &record.Endpoint{Role: m["role"], FarService: record.Unescape(m["to"]), Contract: record.Unescape(m["contract"])}
	var sent broker.Message
	if !record.DecodeContent(&sent, rest.Properties, []byte(m["body"])) {
		return nil // the target dead-letters it with its bytes, which a bounce would lose
	}
	m["code"], m["text"], err = t.dir.Now().Arrival(ctx, ep, &broker.Outgoing{Type: record.Unescape(rest.Type), Body: sent.Body})
	return err
}

// arriveArgs are the arguments of arrive for a run.
func (t *Transmitter) arriveArgs(ctx context.Context, source, queue string, run []Transmission) []any {
	q, _ := t.dir.Now().Queue(queue)
	flags := run[0].flags
	if t.conn.HomeOf(ctx, source) == t.conn.HomeOf(ctx, t.conn.Keys().Prefix(queue)) {
		flags += "m|" + run[0].server
	}
	args := []any{t.conn.Now(), source, q.Number, run[0].era, flags}
	for i := range run {
		m := run[i].Fields
		args = append(args, run[i].ID, run[i].Digest, m["k"])
		if m["k"] == "Q" {
			args = append(args, m["owner"], m["ttl"], m["delay"], m["to"], run[i].delayedAt(), "", "", "", m["rest"], m["body"], "")
		} else {
			args = append(args, m["from"], m["role"], m["svc"], m["to"], m["toh"], m["contract"], m["expires"], m["seq"], m["rest"], m["body"], m["code"])
		}
	}
	return args
}

// delayedAt returns when the delay of an entry began, in ms, or "" if it has none. Older releases record that only in the entry's id.
func (e *Transmission) delayedAt() string {
	if e.Fields["delay"] == "" {
		return ""
	}
	stored, _, _ := strings.Cut(e.ID, "-")
	return cmp.Or(e.Fields["at"], stored)
}

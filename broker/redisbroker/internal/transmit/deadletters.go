package transmit

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"strconv"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// deadRun is how many dead letters go to another queue at once.
const deadRun = 32

// A dead letter that cannot be forwarded is retried after a delay equal to its time in the dead-letter queue, within these bounds.
const (
	shortestRest = 30 * time.Second
	longestRest  = 5 * time.Minute
)

// ForwardDeadLetters moves a queue's dead letters to its forward_dead_letters_to queue, and counts them in rep. It receives them under ordinary
// locks, so each stays visible at the source until the target has it. The error says why they must wait.
func (t *Transmitter) ForwardDeadLetters(ctx context.Context, queue string, rep *model.MaintenanceReport) error {
	e, _ := t.dir.Now().Queue(queue)
	to := e.Settings.ForwardDeadTo
	n, err := t.conn.Redis().HGet(ctx, t.conn.Keys().Prefix(queue)+"d:meta", "ready").Result()
	if err != nil || n == "0" {
		return t.conn.Fault("forward dead letters", err)
	}
	if err := t.adopt(ctx, to, e.Number, nil); err != nil {
		return err
	}
	if t.lastStop(to).Topic != nil { // stale rules may match a message that the topic would drop
		if err := t.dir.Load(ctx); err != nil {
			return err
		}
	}
	path := broker.FormatDeadLetterPath(queue)
	size, err := t.conn.EntrySize(ctx, t.conn.Keys().Prefix(queue)+"d:")
	if err != nil {
		return err
	}
	most := record.Fitting(record.BudgetBytes, size, deadRun)
	var why error
	for left := int(record.Int(n)); left > 0; left -= most { // at most the initial count, since postponed ones become ready again
		got, err := t.receiver.Receive(ctx, path, model.ReceiveOptions{Max: most})
		if err != nil || len(got) == 0 {
			return cmp.Or(err, why)
		}
		run, refused := t.sortDead(ctx, queue, to, got)
		serverName := ""
		if refused == nil {
			serverName, refused = t.serverOf(ctx, queue)
		}
		if refused == nil {
			refused = t.adopt(ctx, to, e.Number, run.going)
		}
		if _, err := t.receiver.SettleManyOn(ctx, serverName, path, run.settlements(got, refused)); err != nil || refused != nil {
			return cmp.Or(refused, err)
		}
		rep.Transmitted += len(run.going)
		why = cmp.Or(why, run.why)
	}
	return why
}

// serverOf names the server process that has the queue. If another one has it when the dead letters are settled, a failover or restart
// may have lost their copies, so they must stay. The source is asked because on a Cluster only it can make that comparison.
func (t *Transmitter) serverOf(ctx context.Context, queue string) (string, error) {
	const onlyTheName = "?"
	reply, err := t.conn.Repeat(ctx, "look", t.conn.Keys().Prefix(queue)+"meta", t.conn.Now(), onlyTheName, "")
	name, _ := reply.(string)
	return name, t.conn.Fault("forward dead letters", err)
}

// sortedDead divides dead letters into those to forward and those that must wait.
type sortedDead struct {
	going []model.Delivery
	rests map[string]time.Duration // retry delays of those that wait, by lock token
	why   error                    // why the first of those must wait
}

// sortDead finds out which dead letters of queue could be received where they are forwarded to.
func (t *Transmitter) sortDead(ctx context.Context, queue, to string, got []model.Delivery) (sortedDead, error) {
	run, last := sortedDead{rests: map[string]time.Duration{}}, t.lastStop(to)
	now, err := t.conn.Time(ctx, t.conn.Keys().Prefix(queue))
	if err != nil {
		return run, err
	}
	for _, d := range got {
		m := &d.Unit.Messages[0]
		switch err := t.takes(ctx, &last, m); {
		case err == nil:
			run.going = append(run.going, d)
		case errors.Is(err, broker.ErrNoSession), errors.Is(err, broker.ErrNoSubscription):
			run.rests[d.Token], run.why = min(max(now.Sub(m.Dead.At), shortestRest), longestRest), cmp.Or(run.why, err)
		default:
			return run, err
		}
	}
	return run, nil
}

// settlements commits the forwarded dead letters and delays the others. If the target rejected the batch, it releases all of them.
func (s *sortedDead) settlements(got []model.Delivery, refused error) []model.TokenSettlement {
	all := make([]model.TokenSettlement, len(got))
	for i, d := range got {
		st := model.Settlement{Unit: d.Unit, Verdict: model.VerdictCommit}
		if refused != nil {
			st.Verdict = model.VerdictRelease
		} else if rest, stays := s.rests[d.Token]; stays {
			st.Verdict, st.Pause = model.VerdictRollback, rest
		}
		all[i] = model.TokenSettlement{Token: d.Token, Settlement: st}
	}
	return all
}

// lastStop returns the queue or topic at the end of name's forwarding chain.
func (t *Transmitter) lastStop(name string) broker.QueueSettings {
	e, _ := t.dir.Now().Queue(name)
	for hops := 0; hops < model.MaxHops && e.Settings.ForwardTo != ""; hops++ {
		e, _ = t.dir.Now().Queue(e.Settings.ForwardTo)
	}
	return e.Settings
}

// takes returns an error if no receiver could get the dead letter from the queue or topic to.
func (t *Transmitter) takes(ctx context.Context, to *broker.QueueSettings, m *broker.Message) error {
	if to.RequiresSession && m.SessionID == "" {
		return broker.ErrNoSession.With("dead letter %d of %s stays where it is, since it has no session id and queue %q requires one", m.SequenceNumber, m.Dead.Source, to.Name)
	}
	if to.Topic == nil {
		return nil
	}
	there := *m
	there.Properties, there.Dead = asForwarded(m).Properties, nil
	if wanted, err := t.topics.Wants(ctx, to.Name, &there); err != nil || wanted {
		return err
	}
	return broker.ErrNoSubscription.With("dead letter %d of %s stays where it is, since no subscription of topic %q wants it", m.SequenceNumber, m.Dead.Source, to.Name)
}

// adopt stores the dead letters got, from the queue with that number, in the queue named to. If got is empty, it only checks that they would be accepted.
func (t *Transmitter) adopt(ctx context.Context, to, number string, got []model.Delivery) error {
	if _, err := t.dir.QueueEntry(ctx, to); err != nil {
		return err
	}
	args := []any{t.conn.Now(), record.Escape(to)}
	for i := range got {
		m := &got[i].Unit.Messages[0]
		owner := record.OwnerOf(m.SessionID)
		name := number + "/" + m.Ref + "/" + strconv.FormatInt(m.Dead.At.UnixMilli(), 10)
		out, body := asForwarded(m), t.dir.Now().StoredBody(to, m.Body)
		args = append(args, name, owner, body.Mark(record.Unnamed(record.WithUID(record.RestOf(&out, m.MessageID), m.UID(m.Dead.Source)))), body.Bytes)
	}
	ctx, sure := t.replicas.Confirming(ctx, to)
	a, err := t.conn.RepeatStrings(ctx, "adopt", t.conn.Keys().Prefix(to)+"meta", args...)
	switch {
	case err != nil:
		return err
	case a[0] == "REFUSED":
		return broker.ErrQueueDisabled.With("dead letters wait for queue %q: %s", to, record.Unescape(a[1]))
	case a[0] != "OK":
		return broker.ErrUnknownEntity.With("dead letters wait for queue %q, which is gone", to)
	case len(got) > 0 && !sure.Met():
		return sure.Missing(to)
	}
	return nil
}

// asForwarded converts a dead letter to the message that the target gets, with its dead-letter details in system properties.
func asForwarded(m *broker.Message) broker.Outgoing {
	out := broker.Outgoing{Type: m.Type, Properties: maps.Clone(m.Properties), PropertyTypes: m.PropertyTypes, StandardProperties: m.StandardProperties}
	if out.Properties == nil {
		out.Properties = map[string]string{}
	}
	for _, name := range []string{
		model.PropertyDeadLetterSource, model.PropertyDeadLetterReason, model.PropertyDeadLetterDescription, model.PropertyDeadLetterTime, model.PropertyLastError,
		model.PropertyAttempts,
	} {
		delete(out.Properties, name) // from an earlier dead-lettering
		if v, ok := model.DeadLetterProperty(m, name); ok && v != "" {
			out.Properties[name] = v
		}
	}
	for _, name := range []string{model.PropertyHops, model.PropertyPostponements, model.PropertyPostponedSince, model.PropertyUnanswered} {
		delete(out.Properties, name) // these start again at the target
	}
	out.Properties[model.PropertyEnqueuedNumber] = strconv.FormatInt(m.SequenceNumber, 10)
	return out
}

package turn

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/effect"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// Settle ends the delivery with that token. ErrLockLost: it was settled already, or its lock has expired.
// Any client with the token may settle (RM-8).
func (rc *Receiver) Settle(ctx context.Context, path, token string, s model.Settlement) (model.SettleResult, error) {
	res, err := rc.SettleMany(ctx, path, []model.TokenSettlement{{Token: token, Settlement: s}})
	if err != nil {
		return model.SettleResult{}, err
	}
	return res[0], res[0].Err
}

// SettleMany settles many deliveries independently, in linear time. Results are in input order, each with its own error such as ErrLockLost. If the
// call fails, only the first results are returned, and the outcome of the rest is unknown.
func (rc *Receiver) SettleMany(ctx context.Context, path string, many []model.TokenSettlement) ([]model.SettleResult, error) {
	return rc.SettleManyOn(ctx, anyServer, path, many)
}

// anyServer is the server name of a settlement that depends on no earlier write.
const anyServer = ""

// SettleManyOn is SettleMany for settlements that depend on an earlier write to the named server. After a failover or restart, which
// may have lost that write, each result is Lost and the locks are left to expire.
func (rc *Receiver) SettleManyOn(ctx context.Context, serverName, path string, many []model.TokenSettlement) ([]model.SettleResult, error) {
	prefix, queue := rc.conn.Keys().PathPrefix(path)
	if _, err := rc.dir.QueueEntry(ctx, queue); err != nil {
		return nil, err
	}
	for i := range many {
		s := &many[i].Settlement
		err := checkSettlement(path, s)
		for k := range s.Effects {
			if err == nil && s.Effects[k].Kind == model.EffectJobResult {
				err = rc.effects.CheckResult(ctx, path, s.Unit, s.Effects[k].Value)
			}
		}
		if err != nil {
			return nil, err
		}
	}
	assumedSize := 0
	if len(many) > 1 && slices.ContainsFunc(many, func(s model.TokenSettlement) bool { return s.Unit == nil }) {
		assumedSize, _ = rc.conn.EntrySize(ctx, prefix) // a failure shows in the settlement, which is retried
	}
	out := make([]model.SettleResult, 0, len(many))
	for len(many) > 0 {
		n, cost := 0, batch{assumedSize: assumedSize}
		for n < min(len(many), maxTokens) && cost.add(&many[n].Settlement) {
			n++
		}
		sctx, sure := rc.replicas.Confirming(ctx, queue)
		res, err := rc.settleTokens(sctx, serverName, prefix, queue, many[:n])
		if err != nil {
			return out, rc.conn.Fault("settle on "+path, err)
		}
		rc.replicas.Settled(ctx, queue, sure)
		out, many = append(out, res...), many[n:]
	}
	return out, nil
}

// checkSettlement rejects a settlement that is not allowed for a message of path, before anything is settled.
func checkSettlement(path string, s *model.Settlement) error {
	changes := changesProperties(s)
	switch dead := broker.ParsePath(path).Sub != broker.SubNone; {
	case s.Unit == nil && slices.ContainsFunc(s.Effects, isOfWorkflow):
		return broker.ErrInvalid.With("the effects of a workflow need Settlement.Unit; set it to the delivery's unit")
	case slices.ContainsFunc(s.Effects, func(e model.Effect) bool { return e.Kind == model.EffectRetry }):
		return broker.ErrInvalid.With("EffectRetry is for readers; a lock token has one message, so roll it back")
	case dead && model.Buries(s):
		return broker.ErrDeadLetterAgain.With("%s", path)
	case dead && model.Defers(s):
		return broker.ErrDeferDead.With("%s", path)
	case dead && changes:
		return broker.ErrInvalid.With("%s keeps its messages as they died: their properties cannot be changed", path)
	case changes:
		return CheckChanges(s)
	}
	return nil
}

// CheckChanges rejects property changes that a sender could not make.
func CheckChanges(s *model.Settlement) error {
	names := make(map[string]string, len(s.Removed))
	for _, name := range s.Removed {
		names[name] = ""
	}
	return cmp.Or(
		model.CheckOutgoing(&broker.Outgoing{Properties: s.Properties, PropertyTypes: s.PropertyTypes}, math.MaxInt),
		model.CheckOutgoing(&broker.Outgoing{Properties: names}, math.MaxInt),
	)
}

func isOfWorkflow(e model.Effect) bool {
	return e.Kind == model.EffectJournal || e.Kind == model.EffectChild || effect.IsDialogCall(&e)
}

// settleTokens calls the settle script once. After a lost reply it repeats the call, which then returns the earlier result.
func (rc *Receiver) settleTokens(ctx context.Context, serverName, prefix, queue string, many []model.TokenSettlement) ([]model.SettleResult, error) {
	q := &Request{
		Now: rc.conn.Now(), Direct: !rc.conn.Clustered(), Namespace: record.Escape(rc.conn.Namespace()),
		Number: rc.conn.CallNumber(), Client: rc.conn.Actor(ctx), Others: make([]any, 0, 7*len(many)), OnlyOnServer: serverName,
	}
	for i := range many {
		q.token(&many[i])
		rc.readers.warnOfCappedDelay(queue, &many[i].Settlement)
		s := many[i].Settlement
		if model.Defers(&s) || model.Buries(&s) { // a deferred message keeps its number, so nothing else tells such commits apart
			s.Effects = effect.WithNewUIDs(s.Effects)
		}
		if err := q.addEffects(ctx, rc.effects, i+1, queue, &s); err != nil {
			return nil, err
		}
	}
	v, err := rc.conn.Repeat(ctx, "settle", prefix+"meta", q.Args(&SettleLayout)...)
	if err != nil {
		return nil, err
	}

	reply, _ := v.(string)
	if reply == "NOENT" {
		return nil, broker.ErrUnknownEntity.With("queue %q is gone from Redis", queue)
	}
	codes := strings.Split(reply, "\n")
	if len(codes) != len(many) {
		return nil, broker.ErrCorrupt.With("the reply of a settlement on queue %q", queue)
	}
	out := make([]model.SettleResult, len(many))
	for i := range many {
		out[i] = settleResult(&many[i].Settlement, codes[i])
		if out[i].Consequence == model.Lost {
			out[i].Err = broker.ErrLockLost.With(catalog.LostToken, many[i].Token)
		}
		out[i].JobCancelled = codes[i] == "cancelled"
		if len(many[i].Effects) > 0 {
			rc.readers.published([]model.Settlement{many[i].Settlement}, out[i:i+1])
		}
	}
	return out, nil
}

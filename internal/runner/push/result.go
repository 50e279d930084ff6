package push

import (
	"context"
	"errors"
	"fmt"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/runner/outbound"
)

// rulesFor returns the rules of an attempt's request. A job needs its whole response, where another message needs only the status.
func (p *Pusher) rulesFor(inv *host.Invocation) *outbound.Rules {
	if !inv.Unit.Messages[0].IsJob() {
		return &p.rules
	}
	rules := p.rules
	rules.Truncate, rules.Limits.Response = false, outbound.DefaultLimits.Response
	return &rules
}

// stageResult makes a successful response the result of the attempt's job. Secrets are redacted, because receivers echo requests, and
// whoever started the job can read its result.
func (p *Pusher) stageResult(ctx context.Context, inv *host.Invocation, res *host.Result, body []byte) {
	if !inv.Unit.Messages[0].IsJob() || len(body) == 0 {
		return
	}
	effect := model.Effect{Kind: model.EffectJobResult, Queue: inv.Queue, Value: []byte(p.redact(string(body)))}
	var err error
	if inv.Effects != nil {
		err = inv.Effects.CheckEffect(ctx, inv.Unit, &effect)
	}
	if errors.Is(err, broker.ErrJobDataSize) {
		rejectResponse(&res.Settlement, err)
		return
	}
	res.Settlement.Effects = []model.Effect{effect} // the commit reports any other error
}

// rejectResponse fails a job at once: the receiver may have done the work, and would answer a retry in the same way.
func rejectResponse(s *model.Settlement, err error) {
	deadLetter(s, broker.ErrJobDataSize.Reason, fmt.Sprintf("the request was delivered, but its response cannot be stored as the job's result: %v", err))
}

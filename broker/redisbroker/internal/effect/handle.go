package effect

import (
	"context"
	"errors"
	"slices"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
)

// CheckEffect implements model.Readers.
func (en *Encoder) CheckEffect(ctx context.Context, unit *model.Unit, eff *model.Effect) error {
	if IsDialogCall(eff) {
		return en.checkDialogCall(ctx, eff)
	}
	if err := checkIndex(unit, eff); err != nil {
		return err
	}
	switch eff.Kind {
	case model.EffectSendTo:
		e, err := en.dir.Sendable(ctx, eff.Queue)
		if err != nil && !(errors.Is(err, broker.ErrSubscriptionSend) && diedIn(unit, e.Settings.Name)) {
			return err
		}
		if err := CheckPlain(&eff.Message, &e.Settings); err != nil {
			return err
		}
		return en.dir.ValidatePlain(ctx, &e.Settings, &eff.Message)
	case model.EffectSend:
		return en.checkSend(ctx, unit, eff)
	case model.EffectBegin:
		return en.checkBegin(ctx, eff)
	case model.EffectEnd:
		return model.CheckEnding(model.Ending{Code: eff.Code, Text: eff.Text, Cleanup: eff.Cleanup})
	case model.EffectTimer:
		_, err := en.encodeTimer(ctx, en.conn.Keys().Key(""), eff)
		return err
	case model.EffectMove:
		return CheckGroup(eff.Group)
	case model.EffectCommandEnd:
		return en.checkCommandEnd(ctx, eff)
	case model.EffectCommandEnable:
		_, err := en.dir.QueueEntry(ctx, eff.Queue)
		return err
	case model.EffectDeadLetter:
		if unit.Messages[eff.Index].Dead != nil {
			return broker.ErrDeadLetterAgain
		}
	case model.EffectDefer:
		return checkDefer(&unit.Messages[eff.Index])
	case model.EffectRetry:
		return model.CheckRetry(&unit.Messages[eff.Index])
	case model.EffectJobResult:
		return en.CheckResult(ctx, eff.Queue, unit, eff.Value)
	case model.EffectChild:
		return en.checkChild(ctx, eff)
	case model.EffectSignal, model.EffectCancelJob:
		return en.checkSignal(ctx, eff)
	case model.EffectPutState, model.EffectDeleteState:
		if unit != nil && unit.Group == "" {
			return broker.ErrNoState
		}
	}
	return nil
}

// diedIn reports whether unit is a dead letter of that queue: a handler that has repaired it may send it back there, also to a subscription.
func diedIn(unit *model.Unit, queue string) bool {
	return unit != nil && unit.Messages[0].Dead != nil && unit.Messages[0].Dead.Source == queue
}

// checkSend runs the checks that are possible at staging time: the endpoint's state at delivery, the size and the contract.
func (en *Encoder) checkSend(ctx context.Context, unit *model.Unit, eff *model.Effect) error {
	queue, err := en.dir.QueueOfHandle(ctx, eff.Conversation)
	if err != nil {
		return err
	}
	e, err := en.dir.QueueEntry(ctx, queue)
	if err != nil {
		return err
	}
	if err := model.CheckOutgoing(&eff.Message, e.Settings.MaxMessageSize); err != nil {
		return err
	}
	if eff.Message.Priority != 0 {
		return broker.ErrInvalid.With("a dialog message has the priority of its conversation; set that with a rule under priorities")
	}
	if m := &eff.Message; m.Delay != 0 || !m.At.IsZero() || m.TTL != 0 || m.Debounce != 0 {
		return broker.ErrInvalid.With("a message of a dialog cannot be delayed or expire: use the dialog's timer or lifetime")
	}
	if typ := eff.Message.Type; model.SystemType(typ) { // whatever the contract lists
		return broker.ErrTypeNotInContract.With("type %q belongs to the system", typ)
	}
	if en.endpoints.IsUnbegun(eff.Conversation) { // EncodeEffects checks its contract
		return nil
	}
	limit := server.CallTimeout
	if unit != nil { // the handler's own timeout is running
		limit = server.LookTimeout
	}
	info, err := en.endpoints.EndpointInfo(ctx, en.conn.Keys().Prefix(queue), []string{eff.Conversation}, limit)
	if err != nil {
		return err
	}
	ep := info[eff.Conversation]
	if unit != nil && unit.EndpointState != "" && holds(unit, eff.Conversation) && !unit.EndpointState.CanSend() {
		servesWorkflow := ep != nil && strings.HasPrefix(ep.FarService, record.WorkflowService)
		if isLateReply := servesWorkflow && unit.EndpointState == broker.StateDisconnectedInbound; !isLateReply { // the script discards one
			return broker.ErrConversationEnded.With("conversation %s is in state %s", eff.Conversation, unit.EndpointState)
		}
	}
	if ep == nil { // begun in this very unit: the script checks it
		return nil
	}
	return en.dir.CheckContract(ctx, ep.Contract, ep.Role == "I", eff.Message.Type)
}

// CheckGroup rejects an invalid name of a conversation group.
func CheckGroup(group string) error {
	return model.CheckID("conversation group", group, model.MaxIDChars)
}

func (en *Encoder) checkCommandEnd(ctx context.Context, eff *model.Effect) error {
	if _, err := en.dir.QueueEntry(ctx, eff.Queue); err != nil {
		return err
	}
	queue, err := en.dir.QueueOfHandle(ctx, eff.Conversation)
	if err != nil {
		return err
	}
	if queue != eff.Queue {
		return broker.ErrForeignConversation.With("conversation %s belongs to queue %q", eff.Conversation, queue)
	}
	return model.CheckEnding(model.Ending{Code: eff.Code, Text: eff.Text})
}

func (en *Encoder) checkBegin(ctx context.Context, eff *model.Effect) error {
	s, ok, err := en.dir.Service(ctx, eff.From)
	if err != nil {
		return err
	}
	if !ok {
		return en.dir.NotFound(broker.ErrUnknownService, broker.KindService, eff.From)
	}
	if eff.Conversation != "" {
		if q, err := en.dir.QueueOfHandle(ctx, eff.Conversation); err != nil || q != s.Queue {
			return broker.ErrForeignConversation.With("service %q belongs to queue %q", eff.From, s.Queue)
		}
	}
	if err := model.CheckServiceName(eff.To); err != nil {
		return err
	}
	if eff.Group != "" {
		if err := CheckGroup(eff.Group); err != nil {
			return err
		}
	}
	if eff.Contract != "" && eff.Contract != broker.ContractDefault {
		_, ok, err := en.dir.Contract(ctx, eff.Contract)
		if err != nil {
			return err
		}
		if !ok {
			return en.dir.NotFound(broker.ErrUnknownContract, broker.KindContract, eff.Contract)
		}
	}
	return model.CheckLifetime(eff.Lifetime)
}

func holds(u *model.Unit, conversation string) bool {
	return slices.ContainsFunc(u.Messages, func(m broker.Message) bool { return m.Conversation == conversation })
}

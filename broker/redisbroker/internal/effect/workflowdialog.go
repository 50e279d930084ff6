package effect

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// callsID stands in the place of a job's id, whose "=" would be escaped. See job/jobdialogcalls.lua.
const callsID = "=dialogs"

// IsDialogCall reports whether e acts on a dialog of the unit's workflow.
func IsDialogCall(e *model.Effect) bool {
	return e.Key != "" && (e.Kind == model.EffectBegin || e.Kind == model.EffectSend || e.Kind == model.EffectEnd)
}

// checkDialogCall also sets e.Queue to the service's queue, by which a worker's token is authorized.
func (en *Encoder) checkDialogCall(ctx context.Context, e *model.Effect) error {
	if e.Kind == model.EffectEnd {
		return model.CheckEnding(model.Ending{Code: e.Code, Text: e.Text})
	}
	service, found, err := en.dir.Service(ctx, e.To)
	if err != nil || !found {
		return cmp.Or[error](err, en.dir.NotFound(broker.ErrUnknownService, broker.KindService, e.To))
	}
	if e.Queue = service.Queue; e.Kind == model.EffectBegin {
		if !slices.Contains(service.Contracts, e.Contract) {
			return broker.ErrUnknownContract.With("service %q does not list the contract %q, only %q; name one of those in the dialog's options, or add it to the service",
				e.To, e.Contract, service.Contracts)
		}
		return model.CheckLifetime(e.Lifetime)
	}
	target, err := en.dir.QueueEntry(ctx, service.Queue)
	if err != nil {
		return err
	}
	if model.SystemType(e.Message.Type) {
		return broker.ErrTypeNotInContract.With("type %q belongs to the system", e.Message.Type)
	}
	return cmp.Or(model.CheckOutgoing(&e.Message, target.Settings.MaxMessageSize), en.dir.CheckContract(ctx, e.Contract, true, e.Message.Type))
}

// encodeDialogCall writes a line of fields, a line with the rest of the message's header, and its body.
func (en *Encoder) encodeDialogCall(ctx context.Context, queue string, job *broker.Message, e *model.Effect) ([]any, error) {
	var verb, rest string
	var own []string
	var body record.Body
	switch e.Kind {
	case model.EffectBegin:
		verb, own = "begin", []string{record.WorkflowService + queue, e.To, e.Contract, lifetimeOf(e)}
	case model.EffectSend:
		known := en.dir.Now()
		code, text, err := known.Arrival(ctx, &record.Endpoint{Role: "I"}, &e.Message)
		if err != nil {
			return nil, err
		}
		body = known.StoredBody(known.QueueServing(e.To), e.Message.Body)
		verb, own, rest = "send", []string{code, text}, body.Mark(record.WithUID(record.RestOf(&e.Message, ""), e.UID))
	default:
		verb, own, rest, body.Bytes = "end", []string{""}, record.Context(&e.Message), []byte(strings.ToValidUTF8(e.Text, "\uFFFD"))
		if e.Code != 0 {
			own[0] = strconv.Itoa(e.Code)
		}
	}
	values := append([]string{verb, e.Conversation, job.MessageID, job.JobUID, e.Key}, own...)
	for i := range values {
		values[i] = record.Escape(values[i])
	}
	encoded := fmt.Appendf(nil, "%s\n%s\n%s", strings.Join(values, "|"), rest, body.Bytes)
	signal := record.WithUID(record.WithSignal(callsID+"||", verb), record.NewUID())
	return []any{"Q", record.Escape(queue), "", record.Duration(model.MaxLifetime), "", signal, encoded}, nil
}

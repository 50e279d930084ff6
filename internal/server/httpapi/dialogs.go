package httpapi

import (
	"context"
	"errors"
	"net/http"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/server/httpapi/internal/param"
)

const (
	defaultCallWait = 30 * time.Second
	dialogMessages  = 100 // pending messages shown for each side
)

type beginDialogRequest struct {
	From     string         `json:"from" minLength:"1" doc:"The initiating service"`
	To       string         `json:"to" minLength:"1" doc:"The target service"`
	Contract string         `json:"contract,omitempty" doc:"Default DEFAULT"`
	Group    string         `json:"conversation_group_id,omitempty" doc:"Join or create the conversation group of this name"`
	Lifetime param.Duration `json:"lifetime,omitzero" doc:"By default it lives until it is ended"`
}

type endDialogRequest struct {
	ErrorCode   int    `json:"error_code,omitempty" minimum:"1" doc:"End with this error"`
	Description string `json:"description,omitempty" doc:"Required with error_code"`
	Cleanup     bool   `json:"cleanup,omitempty" doc:"Drop this side without telling the other; needs the role manage"`
}

type timerRequest struct {
	After    param.Duration `json:"after,omitzero" doc:"Fire once, after this duration"`
	Cron     string         `json:"cron,omitempty" doc:"Or fire repeatedly, by this cron expression"`
	TimeZone string         `json:"time_zone,omitempty" doc:"Of cron; default UTC"`
}

type setTimerInput struct {
	LockToken string `query:"lock_token" blank:"ok" doc:"Of a message of the conversation, if you hold one"`
	Body      timerRequest
}

type cancelTimerInput struct {
	LockToken string `query:"lock_token" blank:"ok" doc:"Of a message of the conversation, if you hold one"`
}

type moveDialogRequest struct {
	Group string `json:"conversation_group_id" minLength:"1"`
}

type callInput struct {
	From     string         `query:"from" required:"true" doc:"The calling service. No plugin may serve its queue"`
	To       string         `query:"to" required:"true" doc:"The called service"`
	Contract string         `query:"contract" doc:"Default DEFAULT"`
	Wait     param.Duration `query:"wait" blank:"ok" doc:"How long to wait for the answer; default 30s, at most 5m"`
}

type dialogsInput struct {
	param.Page
	Queue      string `query:"queue" doc:"Only the endpoints of this queue"`
	State      string `query:"state" enum:"SO,CO,DI,DO,ER,CD" doc:"Only those in this state"`
	Service    string `query:"service" doc:"Only those with this service on either side, oldest first"`
	Group      string `query:"group" doc:"Only those in this conversation group, oldest first"`
	Unanswered bool   `query:"unanswered" doc:"Only initiators that have received nothing since they last sent, longest wait first"`
}

func (h *Handler) dialogRoutes() {
	g := group{h, "dialogs"}
	add(g, "POST /v1/calls", route{
		id: "call", summary: "Send a request and wait for a handler's reply", need: api.PermissionSend, scope: scopeHandler, waits: true,
		description: "Begins a dialog, sends the body, returns the first reply and ends the dialog. 502 CallFailed: the handler ended it with an error, " +
			"the request was dead-lettered, or the service's queue was turned off. 409 QueueDisabled: it was off before, and nothing was sent. " +
			"504 CallTimeout: no reply came in time, and the request may still be handled.",
		rawBody: anyBody, headers: messageParameters(queueOnlyHeaders...), also: map[int]string{http.StatusNoContent: "The handler ended the dialog without a reply"},
	}, h.call)
	add(g, "POST /v1/dialogs", route{id: "beginDialog", summary: "Begin a dialog", need: api.PermissionSend, scope: scopeHandler, status: http.StatusCreated}, h.beginDialog)
	add(g, "GET /v1/dialogs", route{id: "listDialogs", summary: "List conversation endpoints", need: api.PermissionRead, scope: scopeHandler}, h.listDialogs)
	h.archiveRoutes(g)
	const dialog = " /v1/dialogs/{handle}"
	add(g, "GET"+dialog, route{id: "getDialog", summary: "Show both sides of a conversation", need: api.PermissionRead, scope: scopeDialog}, h.getDialog)
	add(g, "GET"+dialog+"/messages", route{id: "listRetained", summary: "List the messages that a side retains", need: api.PermissionRead, scope: scopeDialog},
		func(ctx context.Context, c *call, _ *none) (list[api.RetainedMessage], error) {
			return listOf(h.admin.RetainedMessages(ctx, c.handle()))
		})
	add(g, "POST"+dialog+"/messages", route{
		id: "sendOnDialog", summary: "Send a message to the far side", need: api.PermissionSend, scope: scopeDialog, status: http.StatusCreated,
		description: "Receive the replies from this side's queue, with the parameter conversation.", rawBody: anyBody, headers: messageParameters(queueOnlyHeaders...),
	}, h.sendOnDialog)
	add(g, "POST"+dialog+"/end", route{
		id: "endDialog", summary: "End one side", need: api.PermissionSend, orOperator: true, scope: scopeDialog,
		description: "The role operate may end a conversation with an error if it is parked or on a queue that is OFF. The waiting messages then become dead letters.",
	}, h.endDialog)
	add(g, "PUT"+dialog+"/timer", route{id: "setTimer", summary: "Set or replace a side's timer", need: api.PermissionSend, scope: scopeDialog}, h.setTimer)
	add(g, "DELETE"+dialog+"/timer", route{id: "cancelTimer", summary: "Cancel a side's timer", need: api.PermissionSend, scope: scopeDialog},
		func(ctx context.Context, c *call, in *cancelTimerInput) (api.Timer, error) {
			return h.changeTimer(ctx, c, api.TimerRequest{LockToken: in.LockToken})
		})
	add(g, "POST"+dialog+"/move", route{id: "moveDialog", summary: "Move a side to another conversation group", need: api.PermissionManage, scope: scopeDialog},
		func(ctx context.Context, c *call, in *body[moveDialogRequest]) (api.Endpoint, error) {
			return h.admin.MoveDialog(ctx, api.MoveDialogRequest{Handle: c.handle(), Group: in.Body.Group, Wait: api.DefaultGroupWait})
		})
}

// dialogMessage is call.message for a conversation. It rejects an Idempotency-Key, so that nobody relies on one.
func (c *call) dialogMessage() (api.Outgoing, error) {
	if c.r.Header["Idempotency-Key"] != nil {
		return api.Outgoing{}, invalid("Idempotency-Key applies to queues and topics, not to dialogs: remove it")
	}
	return c.message()
}

func (h *Handler) call(ctx context.Context, c *call, in *callInput) (*api.Message, error) {
	if err := h.admin.AuthorizeServices(ctx, c.principal, c.route.need, in.From, in.To); err != nil { // 403 before 422
		return nil, err
	}
	wait, err := waitOf(in.Wait, defaultCallWait)
	if err != nil {
		return nil, err
	}
	m, err := c.dialogMessage()
	if err != nil {
		return nil, err
	}
	answer, err := h.admin.Call(ctx, api.CallRequest{From: in.From, To: in.To, Contract: in.Contract, Message: m, Wait: wait})
	if answer == nil {
		c.respondWith = http.StatusNoContent
	}
	return answer, err
}

func (h *Handler) beginDialog(ctx context.Context, _ *call, in *body[beginDialogRequest]) (api.Endpoint, error) {
	req := &in.Body
	return h.admin.BeginDialog(ctx, api.BeginDialogRequest{From: req.From, To: req.To, Contract: req.Contract, Group: req.Group, Lifetime: req.Lifetime.Value})
}

func (h *Handler) listDialogs(ctx context.Context, c *call, in *dialogsInput) (page[api.Endpoint], error) {
	cursor, err := decodeCursor(in.Cursor)
	if err != nil {
		return page[api.Endpoint]{}, err
	}
	filter := api.EndpointFilter{Queue: in.Queue, State: in.State, Service: in.Service, Group: in.Group, Unanswered: in.Unanswered}
	if filter.IsSearch() {
		endpoints, next, err := h.admin.FindEndpoints(ctx, filter, cursor, in.Limit)
		return page[api.Endpoint]{endpoints, encodeCursor(next)}, err
	}
	endpoints, next, err := h.admin.EndpointPage(ctx, in.Queue, in.State, cursor, in.Limit, nil)
	return page[api.Endpoint]{endpoints, encodeCursor(next)}, err
}

func (h *Handler) getDialog(ctx context.Context, c *call, _ *none) (api.Dialog, error) {
	return h.admin.Dialog(ctx, c.handle(), dialogMessages)
}

func (h *Handler) sendOnDialog(ctx context.Context, c *call, _ *none) (api.Receipt, error) {
	m, err := c.dialogMessage()
	if err != nil {
		return api.Receipt{}, err
	}
	return h.admin.SendOnDialog(ctx, c.handle(), m)
}

func (h *Handler) endDialog(ctx context.Context, c *call, in *optionalBody[endDialogRequest]) (api.DialogEnded, error) {
	req := in.value()
	ended, err := h.admin.EndDialog(ctx, api.EndDialogRequest{
		Handle: c.handle(), ErrorCode: req.ErrorCode, Description: req.Description, Cleanup: req.Cleanup, Wait: api.DefaultGroupWait,
	})
	if err == nil && (req.Cleanup || c.principal.Role == api.RoleOperate) {
		c.record()
	}
	return ended, adviseLockHolder(err, "settle the message first")
}

func (h *Handler) setTimer(ctx context.Context, c *call, in *setTimerInput) (api.Timer, error) {
	req := &in.Body
	if (req.After.Value == 0) == (req.Cron == "") {
		return api.Timer{}, invalid("a timer needs either after or cron, and after must be above 0; DELETE cancels a timer")
	}
	return h.changeTimer(ctx, c, api.TimerRequest{After: req.After.Value, Cron: req.Cron, TimeZone: req.TimeZone, LockToken: in.LockToken})
}

func (h *Handler) changeTimer(ctx context.Context, c *call, req api.TimerRequest) (api.Timer, error) {
	req.Handle, req.Wait = c.handle(), api.DefaultGroupWait
	timer, err := h.admin.SetTimer(ctx, req)
	return timer, adviseLockHolder(err, "pass its lock_token in the query")
}

// adviseLockHolder adds a remedy for a caller that holds the lock itself, and would retry in vain.
func adviseLockHolder(err error, remedy string) error {
	if errors.Is(err, broker.ErrGroupLocked) {
		return broker.ErrGroupLocked.With("a receiver holds a message of the conversation group: if that is you, %s; otherwise retry later", remedy)
	}
	return err
}

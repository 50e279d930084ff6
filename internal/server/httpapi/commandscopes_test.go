package httpapi_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/server/authorized"
	"parley/internal/server/httpapi"
	"parley/internal/server/remote"
)

func (x *rig) commands(token string) *remote.UseCases {
	cases, _, err := remote.Open(remote.Options{URL: x.listener.URL(), Token: token})
	must(x.t, err)
	return cases
}

func errorOf[T any](_ T, err error) error { return err }

// A handle names no queue, so the host must look up both sides.
func TestCommandsThatNameAConversationEnforceScopes(t *testing.T) {
	t.Parallel()
	x, ctx := newRig(t, httpapi.Options{}), t.Context()
	root := x.commands(x.token)
	begin := func(to string) string {
		e, err := root.BeginDialog(ctx, api.BeginDialogRequest{From: "//shop/Web", To: to})
		must(t, err)
		return e.ConversationHandle
	}
	shop, bank := x.commands(x.newToken("shop", api.RoleManage, "shop*")), x.commands(x.newToken("bank", api.RoleManage, "bank*"))
	const group = "00000000-0000-4000-8000-000000000001"
	for _, op := range []struct {
		name           string
		reachesFarSide bool
		call           func(u *remote.UseCases, handle string) error
	}{
		{"Endpoint", false, func(u *remote.UseCases, h string) error { return errorOf(u.Endpoint(ctx, h)) }},
		{"RetainedMessages", false, func(u *remote.UseCases, h string) error { return errorOf(u.RetainedMessages(ctx, h)) }},
		{"Dialog", false, func(u *remote.UseCases, h string) error { _, _, err := u.Dialog(ctx, h, 5); return err }},
		{"SendOnDialog", true, func(u *remote.UseCases, h string) error { return errorOf(u.SendOnDialog(ctx, h, api.Outgoing{})) }},
		{"SetTimer", true, func(u *remote.UseCases, h string) error {
			return errorOf(u.SetTimer(ctx, api.TimerRequest{Handle: h, After: time.Hour}))
		}},
		{"MoveDialog", true, func(u *remote.UseCases, h string) error {
			return errorOf(u.MoveDialog(ctx, api.MoveDialogRequest{Handle: h, Group: group}))
		}},
		{"EndDialog", true, func(u *remote.UseCases, h string) error {
			return errorOf(u.EndDialog(ctx, api.EndDialogRequest{Handle: h}))
		}},
	} {
		inside, across := begin("//shop/Stock"), begin("//bank/Ledger")
		for _, handle := range []string{inside, across, group} { // the last does not exist, which must look the same
			if err := op.call(bank, handle); !errors.Is(err, broker.ErrForbidden) || strings.Contains(err.Error(), "shop") {
				t.Errorf("%s on a foreign side: got %v", op.name, err)
			}
		}
		if err := op.call(shop, across); errors.Is(err, broker.ErrForbidden) != op.reachesFarSide {
			t.Errorf("%s with a foreign far side: got %v", op.name, err)
		}
		if err := op.call(shop, inside); err != nil {
			t.Errorf("%s within the scope: got %v", op.name, err)
		}
	}
	if err := errorOf(shop.BeginDialog(ctx, api.BeginDialogRequest{From: "//shop/Web", To: "//bank/Ledger"})); !errors.Is(err, broker.ErrForbidden) {
		t.Errorf("BeginDialog with a foreign service: got %v", err)
	}
	sender := x.commands(x.newToken("sender", api.RoleSend))
	if err := errorOf(sender.EndDialog(ctx, api.EndDialogRequest{Handle: begin("//shop/Stock"), Cleanup: true})); !errors.Is(err, broker.ErrForbidden) {
		t.Errorf("a cleanup with the role send: got %v", err)
	}

	across := begin("//bank/Ledger")
	must(t, errorOf(root.SendOnDialog(ctx, across, api.Outgoing{Body: []byte("card")})))
	x.want(200, "POST /v1/queues/bank-ledger/receive?wait=1m", "")
	dialog, isScoped, err := shop.Dialog(ctx, across, 5)
	if shown := fmt.Sprintf("%+v", dialog); err != nil || !isScoped || len(dialog.Sides) != 1 || strings.Contains(shown, "bank-ledger") {
		t.Errorf("a conversation with a foreign far side: got %s, %v", shown, err)
	}
	must(t, shop.EachEndpoint(ctx, api.EndpointFilter{}, func(e api.Endpoint) bool {
		if e.Queue == "bank-ledger" {
			t.Errorf("the list has a foreign side: %+v", e)
		}
		return true
	}))
}

func TestCommandsThatSettleEnforceScopesOnIndirectTargets(t *testing.T) {
	t.Parallel()
	x, ctx := newRig(t, httpapi.Options{}), t.Context()
	shop := x.commands(x.newToken("shop", api.RoleManage, "shop*"))
	dead := api.Settlement{Action: api.ActionDeadLetter}
	for name, err := range map[string]error{
		"Settle":            errorOf(shop.Settle(ctx, api.SettleRequest{Path: "shop-dead", LockToken: "none", Settlement: dead})),
		"SettleAll":         errorOf(shop.SettleAll(ctx, "shop-dead", []string{"none"}, dead)),
		"DeadLetterMessage": errorOf(shop.DeadLetterMessage(ctx, api.DeadLetterMessageRequest{Path: "shop-dead", SequenceNumber: 1})),
	} {
		if !errors.Is(err, broker.ErrForbidden) {
			t.Errorf("%s into a foreign queue: got %v", name, err)
		}
	}
	err := shop.Receive(ctx, api.ReceiveRequest{Path: "shop", Lock: time.Hour}, func([]api.Message) error { return nil })
	if !errors.Is(err, broker.ErrInvalid) {
		t.Errorf("a receive that chooses its lock, as no route can: got %v", err)
	}

	scheduled, err := shop.SendCopies(ctx, api.SendCopiesRequest{Queue: "shop", Count: 1, Message: api.Outgoing{Delay: time.Hour}})
	must(t, err)
	sender := x.commands(x.newToken("sender", api.RoleSend))
	if _, err := sender.CancelScheduled(ctx, "shop", []int64{scheduled.SequenceNumber}, ""); err == nil {
		t.Error("the role send has cancelled the message of another token")
	}
}

func TestMessagesThatReachNoReceiverAreReleased(t *testing.T) {
	t.Parallel()
	x, ctx := newRig(t, httpapi.Options{}), t.Context()
	x.want(201, "POST /v1/queues/shop/messages", "a")
	err := remote.Local(authorized.New(x.admin), nil).Receive(ctx, api.ReceiveRequest{Path: "shop"}, func([]api.Message) error { return context.Canceled })
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	x.equal("the next delivery", x.want(200, "POST /v1/queues/shop/receive", "").column("delivery_count"), "1")
}

package demo

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"parley/broker"
	"parley/internal/runner/native"
	"parley/internal/server"
	"parley/internal/system/sleep"
)

type order struct {
	ID       int64  `json:"id"`
	Email    string `json:"email"`
	Amount   int    `json:"amount"`
	Currency string `json:"currency"`
	Card     string `json:"card"`
}

func handlers() []server.Handler {
	return []server.Handler{
		{Name: "charge", Queue: "payments", Handler: native.HandlerFunc(charge)},
		{Name: "mailer", Queue: "emails", Handler: native.HandlerFunc(mail)},
		{Name: "shipper", Queue: "orders/Subscriptions/shipping", Handler: native.HandlerFunc(work)},
		{Name: "reporter", Queue: "reports", Handler: native.HandlerFunc(work)},
		{Name: "checkout", Queue: "checkouts", Handler: native.Workflow(fulfil)},
		{Name: "courier", Queue: "parcels", Handler: native.Workflow(deliver)},
		{Name: "assembler", Queue: "assembly", Handler: native.HandlerFunc(assemble)},
	}
}

// work stands for a call to another service.
func work(ctx context.Context, _ *native.Message) error {
	if !sleep.For(ctx, 20*time.Millisecond+rand.N(150*time.Millisecond)) {
		return ctx.Err()
	}
	return nil
}

// gatewayIsDown is true for 20 seconds of every three minutes. Its dead letters succeed when they are resubmitted afterwards.
func gatewayIsDown() bool { return time.Now().Unix()%180 < 20 }

func charge(ctx context.Context, m *native.Message) error {
	var o order
	if err := m.JSON(&o); err != nil {
		return native.DeadLetter("InvalidOrder", err.Error())
	}
	if err := work(ctx, m); err != nil {
		return err
	}
	switch {
	case o.Currency != "EUR" && o.Currency != "USD":
		return fmt.Errorf("order %d: no exchange rate for %q", o.ID, o.Currency)
	case o.Card == "0002":
		return native.DeadLetter("CardDeclined", "the card ending in "+o.Card+" has insufficient funds")
	case gatewayIsDown() && o.ID%2 == 0 || rand.N(25) == 0:
		return fmt.Errorf("order %d: the payment gateway timed out after %d ms", o.ID, 3000+rand.N(50))
	}
	return m.Send("emails", native.Outgoing{Type: "Receipt", Body: m.Body})
}

func mail(ctx context.Context, m *native.Message) error {
	var o order
	if err := m.JSON(&o); err != nil {
		return err
	}
	if o.Email == "" {
		return fmt.Errorf("order %d has no recipient address", o.ID)
	}
	return work(ctx, m)
}

// assemble keeps each conversation open for a minute, so that there are some to look at.
func assemble(_ context.Context, m *native.Message) error {
	switch m.Kind {
	case broker.KindApp:
		return m.Conversation().Timer(time.Minute)
	case broker.KindDialogTimer:
		return m.Conversation().End()
	}
	return nil
}

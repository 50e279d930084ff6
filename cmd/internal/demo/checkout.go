package demo

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"parley/api"
	"parley/client"
	"parley/sdk/flow"
)

// checkout is the input of the order workflow.
type checkout struct {
	Cents    int      `json:"cents"`
	Currency string   `json:"currency"`
	Parcels  []string `json:"parcels"`
}

const (
	checkoutEvery = 200     // ticks
	approvalAbove = 100_000 // cents
	tooHeavy      = "piano" // makes a child fail, which undoes its order
	lateCurrency  = "NOK"   // parks an order, because its exchange rate comes after rateDelay
	rateDelay     = 30 * time.Second
)

// checkouts has an order for each state of a workflow: waiting for a signal, waiting for children, undone, parked and completed.
var checkouts = []checkout{
	{Cents: 249_000, Currency: "EUR", Parcels: []string{"sofa", "armchair"}},
	{Cents: 18_500, Currency: "EUR", Parcels: []string{"lamp", "rug", "mirror"}},
	{Cents: 99_000, Currency: "USD", Parcels: []string{tooHeavy}},
	{Cents: 42_000, Currency: lateCurrency, Parcels: []string{"vase"}},
	{Cents: 2_500, Currency: "EUR"},
}

func startCheckout(ctx context.Context, c *client.Client, n int) error {
	body, err := json.Marshal(checkouts[n%len(checkouts)])
	if err == nil {
		_, err = c.StartJob(ctx, "checkouts", api.Outgoing{MessageID: fmt.Sprintf("order-%d", 1001+n), Body: body})
	}
	return err
}

func fulfil(w *flow.Workflow, order checkout) (tracking []string, err error) {
	call := func(s *flow.Context) error { return work(s, nil) }
	rateArrives := w.Now().Add(rateDelay)

	w.Undo("refund", call)
	_, err = flow.Step(w, "charge", func(s *flow.Context) (string, error) { return "pay_" + s.Key()[:8], call(s) }, 5)
	if err != nil {
		return nil, err
	}
	_, err = flow.Step(w, "book", func(s *flow.Context) (any, error) {
		if order.Currency == lateCurrency && time.Now().Before(rateArrives) {
			return nil, fmt.Errorf("the ledger has no exchange rate for %s yet", order.Currency)
		}
		return nil, call(s)
	})
	if err != nil {
		return nil, err
	}
	w.Undo("unbook", call)
	if order.Cents > approvalAbove {
		if _, err := flow.Signal[any](w, "approved", 15*time.Minute); err != nil {
			return nil, err
		}
	}
	return flow.Children[string](w, "ship", "parcels", order.Parcels).Wait()
}

// deliver is the child workflow. A parcel is on its way for 20 s per letter, so that those of an order arrive one by one.
func deliver(w *flow.Workflow, parcel string) (tracking string, err error) {
	tracking, err = flow.Step(w, "label", func(s *flow.Context) (string, error) {
		if parcel == tooHeavy {
			return "", flow.Fatal(errors.New("the carrier takes at most 30 kg"))
		}
		return "TR-" + s.Key()[:6], work(s, nil)
	})
	if err == nil {
		w.Sleep("in transit", time.Duration(len(parcel))*20*time.Second)
	}
	return tracking, err
}

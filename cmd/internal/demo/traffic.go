package demo

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
)

const (
	tick            = 100 * time.Millisecond
	withdrawalEvery = 40        // ticks
	poisonEvery     = 45        // withdrawals
	maxHeldUp       = 10        // withdrawals that wait while the inventory is OFF
	firstOrder      = 1<<53 + 1 // a JavaScript number cannot hold it, but the console shows it exactly
)

// goLive brings the faulty inventory back, and sends traffic until ctx ends.
func (d *demo) goLive(ctx context.Context, onLive func()) error {
	operator, ctx := admin.New(d.client), broker.WithActor(ctx, "demo")
	if _, err := operator.RollBackPlugin(ctx, api.RollbackRequest{Plugin: inventory, Wait: timeout}, nil); err != nil {
		return err
	}
	canary, err := d.build(ctx, triage, "github-triage-canary", strings.NewReplacer(stableLine, canaryLine))
	if err != nil {
		return err
	}
	if _, err := operator.DeployPlugin(ctx, api.DeployRequest{Plugin: triage, Module: canary, Source: "github-triage v2", Canary: 0.25}, nil); err != nil {
		return err
	}
	onLive()
	return sendTraffic(ctx, d.server.Client())
}

// sendTraffic sends until ctx ends. The rate of orders rises and falls every five minutes.
func sendTraffic(ctx context.Context, c *client.Client) error {
	webhooks, err := readWebhooks()
	if err != nil {
		return err
	}
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	orders, withdrawals := int64(0), 0
	for n := 0; ; n++ {
		switch busy := 0.45 + 0.25*math.Sin(2*math.Pi*float64(n)*tick.Minutes()/5); {
		case n < len(checkouts): // one of each kind at once
			err = startCheckout(ctx, c, n)
		case n%checkoutEvery == 0:
			err = startCheckout(ctx, c, len(checkouts)+n/checkoutEvery)
		case n%withdrawalEvery == len(checkouts):
			err = sendWithdrawal(ctx, c, &withdrawals)
		case n%6 == 1:
			_, err = c.Send(ctx, hooks, webhooks[rand.N(len(webhooks))].message())
		case rand.Float64() < busy:
			err = sendOrder(ctx, c, firstOrder+orders)
			orders++
		}
		if err != nil && broker.KindOf(err) != broker.ErrorConflict { // the visitor may have disabled a queue
			return err
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
	}
}

func pick(options ...string) string { return options[rand.N(len(options))] }

func sendOrder(ctx context.Context, c *client.Client, id int64) error {
	o := order{ID: id, Email: fmt.Sprintf("customer%d@example.com", rand.N(900)), Amount: 5 + rand.N(495), Currency: pick("EUR", "USD"), Card: "4242"}
	switch rand.N(60) {
	case 0:
		o.Currency = "EURO"
	case 1, 2:
		o.Card = "0002"
	case 3:
		o.Email = ""
	}
	body, err := json.Marshal(o)
	if err != nil {
		return err
	}
	m := api.Outgoing{Type: pick("OrderPlaced", "OrderPlaced", "OrderPlaced", "SubscriptionRenewed"), Body: body}
	m.ContentType = "application/json"
	for name, value := range map[string]any{"amount": int64(o.Amount), "region": pick("eu", "us", "apac"), "digital": rand.N(3) == 0} {
		if err := m.SetProperty(name, value); err != nil {
			return err
		}
	}
	_, err = c.Send(ctx, "orders", m)
	return err
}

// sendWithdrawal begins a conversation with the inventory. The fourth turns its queue OFF, and so does another some minutes after each recovery.
func sendWithdrawal(ctx context.Context, c *client.Client, sent *int) error {
	station, err := admin.New(c).Queue(ctx, "assembly")
	if err != nil || station.Counts.Transmission >= maxHeldUp {
		return err
	}
	body := fmt.Appendf(nil, `{"part":"gear-7","quantity":%d}`, 1+rand.N(4))
	*sent++
	if *sent%poisonEvery == 4 {
		body = []byte(obsoleteRequest)
	}
	side, err := c.BeginDialog(ctx, api.BeginDialogRequest{From: "AssemblyLine", To: warehouse, Lifetime: time.Hour})
	if err != nil {
		return err
	}
	_, err = c.SendOnDialog(ctx, side.ConversationHandle, api.Outgoing{Body: body})
	return err
}

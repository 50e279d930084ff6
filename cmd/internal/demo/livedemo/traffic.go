package livedemo

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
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

// sendTraffic sends until ctx ends. The rate of orders rises and falls every five minutes.
func sendTraffic(ctx context.Context, c *client.Client) error {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	orders, withdrawals := int64(0), 0
	for n := 0; ; n++ {
		var err error
		switch busy := 0.45 + 0.25*math.Sin(2*math.Pi*float64(n)*tick.Minutes()/5); {
		case n%withdrawalEvery == 0:
			err = sendWithdrawal(ctx, c, &withdrawals)
		case n%6 == 1:
			err = sendWebhook(ctx, c)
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

func sendWebhook(ctx context.Context, c *client.Client) error {
	event, body := pick("push", "issues", "pull_request"), `{"action":"opened","repository":{"full_name":"shop/storefront"},"sender":{"login":"shop-bot"}}`
	if rand.N(20) == 0 {
		event, body = "organization", `{"action":"member_added","organization":{"login":"shop"},"sender":{"login":"shop-bot"}}`
	}
	_, err := c.Send(ctx, "hooks", api.Outgoing{Type: "Webhook", Body: []byte(body), Properties: map[string]string{"event": event}})
	return err
}

// sendWithdrawal begins a conversation with the inventory. The fourth turns its queue OFF, and so does another some minutes after each recovery.
func sendWithdrawal(ctx context.Context, c *client.Client, sent *int) error {
	station, err := admin.New(c).Queue(ctx, "workstations")
	if err != nil || station.Counts.Transmission >= maxHeldUp {
		return err
	}
	w := withdrawal{Part: pick("gear-7", "bolt-12", "spring-3"), Quantity: 1 + rand.N(4)}
	if *sent++; *sent%poisonEvery == 4 {
		w.Part = obsoletePart
	}
	body, err := json.Marshal(w)
	if err != nil {
		return err
	}
	side, err := c.BeginDialog(ctx, api.BeginDialogRequest{From: "//shop/Workstation", To: "//shop/Inventory", Lifetime: time.Hour})
	if err != nil {
		return err
	}
	_, err = c.SendOnDialog(ctx, side.ConversationHandle, api.Outgoing{Body: body})
	return err
}

package main

import (
	"encoding/json"
	"errors"
	"time"

	"parley/sdk"
	"parley/sdk/flow"
)

type shipment struct {
	Invoice string `json:"invoice"`
	Parcel  string `json:"parcel"`
}

// Calls, SQL and sends belong inside steps. The code between them runs again after a restart, with their recorded results.
func checkout(w *flow.Workflow, order Order) (*shipment, error) {
	if order.Cents > 100_000 {
		w.Sleep("cooling off", time.Hour)
	}

	w.Undo("refund", func(step *flow.Context) error {
		step.Unit().Log(sdk.Info, "refunding any payment for "+w.ID())
		return nil
	})
	if err := execute(w, "record", "INSERT INTO orders (id, cents) VALUES ($1, $2)", w.ID(), order.Cents); err != nil {
		return nil, err
	}
	w.Undo("delete", func(step *flow.Context) error {
		_, err := db.ExecContext(step, "DELETE FROM orders WHERE id = $1", w.ID())
		return err
	})

	if err := reserveUntilPaid(w, order); err != nil {
		return nil, err
	}
	if err := execute(w, "book", "UPDATE orders SET paid = true WHERE id = $1", w.ID()); err != nil {
		return nil, err
	}
	return fulfil(w, order)
}

func reserveUntilPaid(w *flow.Workflow, order Order) error {
	if order.Item == "" {
		return errors.New("nothing was ordered")
	}
	stock := w.Dialog("stock", "Warehouse", flow.DialogOptions{Contract: "Reservation"})
	answer, err := stock.Request("reserve", map[string]string{"order": w.ID(), "item": order.Item}, flow.Forever)
	if err != nil {
		return err
	}
	if string(answer.Body) != "reserved" {
		return errors.New("sold out")
	}
	return w.Select(
		flow.OnSignal[any]("paid", nil),
		flow.OnReply(stock, func(_ flow.Reply, err error) error { return errors.Join(errors.New("not paid in time"), err) }),
	)
}

func fulfil(w *flow.Workflow, order Order) (*shipment, error) {
	invoice, err := flow.Step(w, "invoice", func(step *flow.Context) (string, error) { return uploadInvoice(step.Unit(), w.ID(), order) })
	if err != nil {
		return nil, err
	}
	parcel, err := flow.Child[string](w, "ship", "shop", flow.Message{Type: "ship", Input: order}).Wait()
	if err != nil {
		return nil, err
	}
	body, err := json.Marshal(order)
	if err != nil {
		return nil, err
	}
	if err := send(w, "thank", "shop", sdk.Outgoing{Type: "receipt", Body: body}); err != nil {
		return nil, err
	}
	return &shipment{invoice, parcel}, send(w, "report", "digest", sdk.Outgoing{Type: "add", Session: "owner", Body: []byte(order.Item)})
}

// execute is a step of one statement.
func execute(w *flow.Workflow, name, statement string, arguments ...any) error {
	_, err := flow.Step(w, name, func(step *flow.Context) (any, error) {
		_, err := db.ExecContext(step, statement, arguments...)
		return nil, err
	})
	return err
}

// send is a step of one message.
func send(w *flow.Workflow, name, queue string, message sdk.Outgoing) error {
	_, err := flow.Step(w, name, func(step *flow.Context) (any, error) { return nil, step.Unit().Send(queue, message) })
	return err
}

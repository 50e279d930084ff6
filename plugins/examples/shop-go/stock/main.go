// Command stock is the service Warehouse. It reserves a piece for an order, and frees it if the order fails.
package main

import (
	"database/sql"
	"time"

	"parley/sdk"
	_ "parley/sdk/sql"
)

var db, _ = sql.Open("parley", "shop")

func init() { sdk.Handle(sdk.ByType{"reserve": reserve, "*": system}.Handle) }

func main() {}

// When the workflow has ended the dialog, Parley ends this side.
func system(u *sdk.Unit, m sdk.Message) error {
	switch m.Kind() {
	case sdk.DialogTimer:
		return expire(u, m)
	case sdk.ErrorKind:
		_, err := db.Exec("UPDATE stock SET order_id = NULL, reservation = NULL WHERE reservation = $1", m.Conversation().Handle())
		return err
	}
	return nil
}

func reserve(u *sdk.Unit, m sdk.Message) error {
	var request struct{ Order, Item string }
	if err := m.JSON(&request); err != nil {
		return sdk.DeadLetter("MalformedJSON", err.Error())
	}
	result, err := db.Exec(`
		UPDATE stock SET order_id = orders.id, reservation = $1
		FROM orders WHERE orders.id = $2 AND stock.id =
			(SELECT id FROM stock WHERE item = $3 AND order_id IS NULL LIMIT 1 FOR UPDATE SKIP LOCKED)`,
		m.Conversation().Handle(), request.Order, request.Item)
	if err != nil {
		return err
	}
	reserved, err := result.RowsAffected()
	if err != nil {
		return err
	}
	if reserved == 0 {
		return answerAndEnd(m, "sold out")
	}
	if err := u.Put("order", []byte(request.Order)); err != nil {
		return err
	}
	if err := m.Reply(sdk.Outgoing{Type: "answer", Body: []byte("reserved")}); err != nil {
		return err
	}
	return m.Conversation().Timer(30 * time.Minute)
}

func expire(u *sdk.Unit, m sdk.Message) error {
	order, _, err := u.Get("order")
	if err != nil {
		return err
	}
	var isUnpaid bool
	if err := db.QueryRow("SELECT EXISTS (SELECT FROM orders WHERE id = $1 AND NOT paid)", string(order)).Scan(&isUnpaid); err != nil {
		return err
	}
	if isUnpaid {
		return answerAndEnd(m, "expired")
	}
	return m.Conversation().End()
}

func answerAndEnd(m sdk.Message, answer string) error {
	if err := m.Reply(sdk.Outgoing{Type: "answer", Body: []byte(answer)}); err != nil {
		return err
	}
	return m.Conversation().End()
}

// Command stock withdraws parts from a PostgreSQL table. The update, the reply and the consumption of the request commit together.
package main

import (
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"

	"parley/sdk"
	_ "parley/sdk/sql"
)

var db, _ = sql.Open("parley", "shop") // it fails only for an unknown driver

func init() { sdk.Handle(handle) }

func main() {}

type withdrawal struct {
	Part     string `json:"part"`
	Quantity int    `json:"quantity"`
}

func handle(u *sdk.Unit) error {
	for m := range u.Messages() {
		if m.Kind() != sdk.Application {
			continue
		}
		if err := withdraw(m); err != nil {
			return err
		}
	}
	return nil
}

func withdraw(m sdk.Message) error {
	var w withdrawal
	if err := m.JSON(&w); err != nil || w.Quantity <= 0 {
		return sdk.DeadLetter("InvalidRequest", `expected a body such as {"part": "bolt", "quantity": 2}`)
	}
	if _, err := db.Exec("INSERT INTO withdrawals (part, quantity) VALUES ($1, $2)", w.Part, w.Quantity); err != nil {
		return err
	}
	var left int
	err := db.QueryRow("UPDATE parts SET reserved = reserved + $2 WHERE name = $1 RETURNING in_stock - reserved", w.Part, w.Quantity).Scan(&left)
	if errors.Is(err, sql.ErrNoRows) {
		return sdk.DeadLetter("UnknownPart", w.Part)
	} else if err != nil {
		return fmt.Errorf("withdraw %s: %w", w.Part, err) // this rolls the INSERT back too
	}
	if m.Conversation().Handle() == "" {
		return nil
	}
	reply, err := json.Marshal(map[string]any{"part": w.Part, "left": left})
	if err != nil {
		return err
	}
	return m.Conversation().Send(sdk.Outgoing{Body: reply})
}

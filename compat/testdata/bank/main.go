// Command bank is a plugin for the SDK of a release, which books each message in a table. It is deliberately not idempotent.
package main

import (
	"database/sql"
	"errors"
	"fmt"
	"strconv"

	"parley/sdk"
	_ "parley/sdk/sql"
)

var db, _ = sql.Open("parley", "bank")

func init() { sdk.Handle(handle) }

func main() {}

func handle(u *sdk.Unit) error {
	for m := range u.Messages() {
		var id, payer, payee, amount int
		if _, err := fmt.Sscan(string(m.Body()), &id, &payer, &payee, &amount); err != nil {
			return err
		}
		previous, err := follow(u, m, id)
		if err != nil {
			return err
		}
		if payer > payee { // rows are locked in order, so that deadlocks are rare
			payer, payee, amount = payee, payer, -amount
		}
		_, debit := db.Exec("UPDATE accounts SET balance = balance - $2 WHERE id = $1", payer, amount)
		_, credit := db.Exec("UPDATE accounts SET balance = balance + $2 WHERE id = $1", payee, amount)
		_, book := db.Exec("INSERT INTO booked VALUES ($1, $2)", id, previous)
		if err := errors.Join(debit, credit, book, u.Send("done", sdk.Outgoing{Body: []byte(strconv.Itoa(id))})); err != nil {
			return err
		}
	}
	return nil
}

// follow notes id in the session's state, and returns the id that was there; 0 without one.
func follow(u *sdk.Unit, m sdk.Message, id int) (int, error) {
	if m.Session() == "" {
		return 0, nil
	}
	last, _, err := u.Get("last")
	previous, _ := strconv.Atoi(string(last))
	return previous, errors.Join(err, u.Put("last", []byte(strconv.Itoa(id))))
}

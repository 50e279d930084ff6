// Command update is the plugin of the row postgres: one UPDATE for each message, whose body is an account's id.
package main

import (
	"database/sql"

	"parley/sdk"
	_ "parley/sdk/sql"
)

var db, _ = sql.Open("parley", "bench")

func init() {
	sdk.Handle(func(u *sdk.Unit) error {
		_, err := db.Exec("UPDATE accounts SET balance = balance + 1 WHERE id = $1", string(u.Message(0).Body()))
		return err
	})
}

func main() {}

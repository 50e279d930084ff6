// Command events inserts a batch of events into PostgreSQL with one statement, and finds the rows that the database rejects.
package main

import (
	"database/sql"
	"errors"
	"strings"

	"parley/sdk"
	_ "parley/sdk/sql"
)

var db, _ = sql.Open("parley", "metrics") // it fails only for an unknown driver

func init() { sdk.Handle(handle) }

func main() {}

type event struct {
	Device  string  `json:"device"`
	Reading float64 `json:"reading"`
}

type row struct {
	event
	message sdk.Message
}

func handle(u *sdk.Unit) error {
	var rows []row
	for m := range u.Messages() {
		var e event
		if err := m.JSON(&e); err == nil {
			rows = append(rows, row{e, m})
		} else if err := m.DeadLetter("MalformedJSON", err.Error()); err != nil {
			return err
		}
	}
	if len(rows) == 0 {
		return nil
	}
	return store(rows)
}

// store inserts rows. If the database rejects one, it tries each half, until the bad row is alone.
func store(rows []row) error {
	err := insert(rows)
	var rejected *sdk.SQLError
	switch {
	case !errors.As(err, &rejected) || !isAboutData(rejected.Code):
		return err // nil, or nothing that one row has caused
	case len(rows) > 1:
		if err := store(rows[:len(rows)/2]); err != nil {
			return err
		}
		return store(rows[len(rows)/2:])
	case rejected.Code == "23503": // a foreign key: its device may be registered in a moment
		return rows[0].message.Retry(err)
	}
	return rows[0].message.DeadLetter("InvalidEvent", err.Error())
}

// isAboutData reports whether an SQLSTATE is that of an invalid value or a violated constraint.
func isAboutData(state string) bool {
	return strings.HasPrefix(state, "22") || strings.HasPrefix(state, "23")
}

// insert runs under a savepoint, because a failed statement would otherwise abort the whole transaction.
func insert(rows []row) error {
	devices, readings := make([]string, len(rows)), make([]float64, len(rows))
	for i, r := range rows {
		devices[i], readings[i] = r.Device, r.Reading
	}
	if _, err := db.Exec("SAVEPOINT bulk"); err != nil {
		return err
	}
	_, err := db.Exec("INSERT INTO events (device, reading) SELECT * FROM unnest($1::text[], $2::float8[])", devices, readings)
	if err != nil {
		if _, err := db.Exec("ROLLBACK TO bulk"); err != nil {
			return err
		}
	}
	return err
}

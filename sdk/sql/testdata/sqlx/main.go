// Command sqlx is a plugin that uses the library of that name. A message's type says what to do.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"parley/sdk"
	"reflect"
	"time"

	"github.com/jmoiron/sqlx"

	_ "parley/sdk/sql"
)

var db = sqlx.MustOpen("parley", "shop")

func init() { sdk.Handle(handle) }

func main() {}

func handle(u *sdk.Unit) error {
	switch m := u.Message(0); m.Type() {
	case "types":
		return roundTrip(u)
	case "savepoint":
		return recoverFromDuplicate()
	case "deadline":
		ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
		defer cancel()
		_, err := db.ExecContext(ctx, "INSERT INTO log SELECT 'late' FROM pg_sleep(1000)")
		return err
	case "other database":
		_, err := sqlx.MustOpen("parley", "other").Exec("SELECT 1")
		return err
	default: // run the body after a good statement, and ignore its error
		if _, err := db.Exec("INSERT INTO log VALUES ($1)", m.Type()); err != nil {
			return err
		}
		_, _ = db.Exec(string(m.Body()))
		return u.Send("out", sdk.Outgoing{Body: m.Body()})
	}
}

type item struct {
	ID     string          `db:"id"`
	Note   sql.NullString  `db:"note"`
	Data   []byte          `db:"data"`
	Price  string          `db:"price"`
	At     time.Time       `db:"at"`
	Doc    json.RawMessage `db:"doc"`
	Ratio  float64         `db:"ratio"`
	Active bool            `db:"active"`
}

func roundTrip(u *sdk.Unit) error {
	want := []item{
		{
			ID: "00000000-0000-4000-8000-000000000001", Data: []byte("\x00\xff\\x41'"), Price: "12345678901234567890.0123456789",
			At: time.Date(2024, 2, 29, 23, 59, 59, 123456000, time.UTC), Doc: json.RawMessage(`{"a": ["é", null]}`), Ratio: math.Inf(-1), Active: true,
		},
		{
			ID: "00000000-0000-4000-8000-000000000002", Note: sql.NullString{String: "'); DROP TABLE items; -- ?", Valid: true}, Data: []byte{}, Price: "-0.10",
			At: time.Date(-43, 3, 15, 12, 0, 0, 0, time.UTC), Doc: json.RawMessage(`null`), Ratio: 0.1,
		},
		{ID: "00000000-0000-4000-8000-000000000003", Note: sql.NullString{Valid: true}, Price: "NaN", At: time.Date(12000, 1, 1, 0, 0, 0, 0, time.UTC), Doc: json.RawMessage(`1`)},
	}
	if _, err := db.Exec("SELECT set_config('TimeZone', 'Asia/Kolkata', true)"); err != nil {
		return err
	}
	if _, err := db.NamedExec("INSERT INTO items (id, note, data, price, at, doc, ratio, active) VALUES (:id, :note, :data, :price, :at, :doc, :ratio, :active)", want); err != nil {
		return err
	}
	var got []item
	if err := db.Select(&got, "SELECT * FROM items WHERE id = ANY ($1) ORDER BY id", []string{want[0].ID, want[1].ID, want[2].ID}); err != nil {
		return err
	}
	if !reflect.DeepEqual(got, want) {
		return fmt.Errorf("got %+v, want %+v", got, want)
	}
	var byType string
	if err := db.Get(&byType, "SELECT concat($1::interval, ' ', $2::bigint, ' ', $3::jsonb)", 5*time.Second, time.Microsecond, []string{}); err != nil || byType != "00:00:05 1000 []" {
		return fmt.Errorf("got %q, %w", byType, err)
	}
	return u.Send("out", sdk.Outgoing{Body: []byte("same")})
}

func recoverFromDuplicate() error {
	db.MustExec("INSERT INTO log VALUES ('kept')")
	tx := db.MustBegin()
	tx.MustExec("INSERT INTO log VALUES ('undone')")
	_, err := tx.Exec("INSERT INTO log VALUES ('kept')")
	if failure := new(sdk.SQLError); !errors.As(err, &failure) || failure.Code != "23505" {
		return fmt.Errorf("want a duplicate key, got %w", err)
	}
	return tx.Rollback()
}

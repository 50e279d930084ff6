// Command sqlcancel runs statements with contexts, and fails with their outcome.
package main

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"parley/sdk"
	_ "parley/sdk/sql"
)

var db, _ = sql.Open("parley", "shop")

func init() { sdk.Handle(handle) }

func main() {}

func count(ctx context.Context, text string) any {
	rows, err := db.QueryContext(ctx, text)
	if err != nil {
		return err
	}
	defer rows.Close()
	n := 0
	for rows.Next() {
		n++
	}
	return n
}

func handle(*sdk.Unit) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	counts := make(chan any)
	go func() { counts <- count(ctx, "TABLE slow") }()
	go func() { counts <- count(context.Background(), "TABLE slow") }()
	outcomes := []any{count(ctx, "TABLE slow"), <-counts, <-counts}

	timed, stop := context.WithTimeout(ctx, 100*time.Millisecond)
	defer stop()
	outcomes = append(outcomes, count(timed, "TABLE hung"))
	time.AfterFunc(50*time.Millisecond, cancel)
	outcomes = append(outcomes, count(ctx, "TABLE hung"))

	timed, stop = context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer stop()
	tx, err := db.BeginTx(timed, nil)
	if err == nil {
		_, _ = tx.Exec("TABLE slow")
		err = tx.Commit()
	}
	return fmt.Errorf("%v, committed: %t", outcomes, err == nil)
}

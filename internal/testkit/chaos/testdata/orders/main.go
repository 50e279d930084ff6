// Command orders is the plugin of the workflow scenarios. Each step writes a row, and none is idempotent.
package main

import (
	"database/sql"
	"errors"
	"fmt"
	"time"

	"parley/sdk"
	"parley/sdk/flow"
	_ "parley/sdk/sql"
)

var db, _ = sql.Open("parley", "bank")

// The scenario changes the last letter in the module. That renames every step, so no version replays the journals of another.
var marker = []byte("orders version A")

type input struct{ Order, Parcel int }

func init() { flow.Handle(run) }

func main() {}

func run(w *flow.Workflow, in input) (any, error) {
	version := string(marker[len(marker)-1:])
	write := func(what string) error {
		_, err := db.Exec("INSERT INTO effects (ord, what, version) VALUES ($1, $2, $3)", in.Order, what, version)
		return err
	}
	step := func(what string, then func(*flow.Context) error, attempts ...flow.Attempts) error {
		_, err := flow.Step(w, what+" "+version, func(s *flow.Context) (any, error) {
			if err := write(what); err != nil || then == nil {
				return nil, err
			}
			return nil, then(s)
		}, attempts...)
		return err
	}
	undo := func(what string) { w.Undo(what+" "+version, func(*flow.Context) error { return write(what) }) }
	failEvery := func(n int) func(*flow.Context) error {
		return func(*flow.Context) error {
			if (in.Order+in.Parcel)%n == 0 {
				return errors.New("failed on purpose")
			}
			return nil
		}
	}
	if in.Parcel > 0 {
		return nil, step(fmt.Sprint("ship", in.Parcel), failEvery(41), 1)
	}

	undo("release")
	if err := step("reserve", func(s *flow.Context) error { return s.Unit().Send("done", sdk.Outgoing{}) }); err != nil {
		return nil, err
	}
	undo("refund")
	if err := step("charge", failEvery(17), 2); err != nil {
		return nil, err
	}
	timeout := flow.Forever
	if in.Order%11 == 0 { // these get no signal
		timeout = time.Second
	}
	if _, err := flow.Signal[any](w, "approved", timeout); err != nil {
		return nil, err
	}
	undo("recall")
	if _, err := flow.Children[any](w, "parcel", "home", []input{{in.Order, 1}, {in.Order, 2}}).Wait(); err != nil {
		return nil, err
	}
	w.Sleep("before closing", 50*time.Millisecond)
	return nil, step("close", nil)
}

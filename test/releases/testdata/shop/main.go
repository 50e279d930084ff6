// A plugin whose bug is a word in its module, so that tests make other releases without compiling.
package main

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"parley/sdk"
	"parley/sdk/flow"
)

var marker = []byte("the bug is: ................")

func has(bug string) bool { return strings.Trim(string(marker[len(marker)-16:]), ".") == bug }

func init() {
	if has("start") {
		panic("no price list")
	}
	if !has("main") {
		main()
	}
}

func main() {
	sdk.Handle(sdk.ByType{"plain": plain, "begin": begin, "workflow": flow.Handler(order), "*": answer}.Handle)
}

func plain(*sdk.Unit, sdk.Message) error {
	switch {
	case has("panic"):
		panic("no currency")
	case has("dead letter"):
		return sdk.DeadLetter("BadOrder", "no customer")
	}
	return nil
}

func begin(u *sdk.Unit, m sdk.Message) error {
	count, _ := strconv.Atoi(string(m.Body()))
	for range count {
		conversation, err := u.Begin(sdk.Dialog{From: "web", To: "stock"})
		if err != nil {
			return err
		}
		if err := conversation.Send(sdk.Outgoing{}); err != nil {
			return err
		}
	}
	return nil
}

func answer(_ *sdk.Unit, m sdk.Message) error {
	switch {
	case m.Kind() != sdk.Application:
	case has("dialog error"):
		return m.Conversation().EndWithError(500, "no stock table")
	case has("contract"):
		return m.Reply(sdk.Outgoing{Type: "Reserved"})
	}
	return m.Conversation().End()
}

func order(w *flow.Workflow, steps int) (any, error) {
	step := func(name string, failure error) error {
		_, err := flow.Step(w, name, func(*flow.Context) (any, error) { return nil, failure })
		return err
	}
	for i := range steps {
		_ = step(fmt.Sprint("pay ", i), nil)
	}
	switch {
	case has("throw"):
		return nil, errors.New("no total")
	case has("late throw"):
		w.Sleep("cool off", 2*time.Second)
		return nil, errors.New("no invoice")
	case has("new step"):
		_ = step("screen", errors.New("no fraud service"))
	case has("last step"):
		return nil, step("book", flow.Fatal(errors.New("no ledger")))
	case has("long wait"):
		w.Sleep("until the review", 72*time.Hour)
	}
	return nil, step("book", nil)
}

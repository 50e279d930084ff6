// The plugin of the drills. Its version is a letter in its module, so that the faulty version B needs no build.
package main

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"time"

	"parley/sdk"
	"parley/sdk/flow"
)

var marker = []byte("drilled version A")

func isFaulty() bool { return marker[len(marker)-1] == 'B' }

const week = 7 * 24 * time.Hour

func callAPI(u *sdk.Unit) error {
	response, err := u.HTTP(sdk.Request{URL: u.Config("api")})
	if err == nil && response.Status != 200 {
		err = fmt.Errorf("the API answered %d", response.Status)
	}
	return err
}

func order(w *flow.Workflow, kind string) (string, error) {
	if _, err := flow.Step(w, "pay", func(*flow.Context) (any, error) { return nil, nil }); err != nil {
		return "", err
	}
	var err error
	switch {
	case kind == "declined":
		err = errors.New("the card was declined")
	case kind == "plain" && isFaulty():
		err = errors.New("no price list")
	case kind == "screened" && isFaulty():
		_, err = flow.Step(w, "screen", func(*flow.Context) (any, error) { return nil, sdk.RetryAfter(errors.New("no screening"), time.Hour) })
	case kind == "shipped":
		_, err = flow.Step(w, "ship", func(s *flow.Context) (any, error) { return nil, callAPI(s.Unit()) })
	case kind == "flaky":
		_, err = flow.Step(w, "mail", func(*flow.Context) (any, error) { return nil, sdk.RetryAfter(errors.New("not yet"), time.Hour) })
	case kind == "waiting":
		w.Sleep("trial period", week)
	case kind == "reserved":
		_, err = w.Dialog("stock", "Stock", flow.DialogOptions{}).Request("DEFAULT", "bolt", flow.Forever)
	case kind == "signalled":
		_, err = flow.Signal[bool](w, "go", flow.Forever)
	}
	return "done", err
}

func hoard(u *sdk.Unit, _ sdk.Message) error {
	held := make([]byte, 40<<20)
	defer runtime.KeepAlive(held)
	return callAPI(u)
}

// approveLater keeps a request for a week before it replies.
func approveLater(_ *sdk.Unit, m sdk.Message) error { return m.Conversation().Timer(week) }

func init() {
	if end, err := strconv.ParseInt(os.Getenv("LICENCE_ENDS"), 10, 64); err == nil && time.Now().Unix() >= end {
		panic("the licence has ended")
	}
	sdk.Handle(sdk.ByType{
		"order":   flow.Handler(order),
		"hoard":   hoard,
		"approve": approveLater,
		"relay":   func(u *sdk.Unit, _ sdk.Message) error { return u.Send("mail", sdk.Outgoing{}) },
		"sql": func(u *sdk.Unit, _ sdk.Message) error {
			_, err := u.SQL("SELECT 1")
			return errors.Join(err, u.Send("mail", sdk.Outgoing{}))
		},
	}.Handle)
}

func main() {}

// The handler GETs the URL in the body, and then does what the message type says.
package main

import (
	"errors"
	"fmt"
	"runtime"
	"sync"
	"time"

	"parley/sdk"
)

func init() { sdk.Handle(handle) }

func main() {}

var ballast []byte

func handle(u *sdk.Unit) error {
	m := u.Message(0)
	req := sdk.Request{URL: string(m.Body())}
	switch m.Type() {
	case "postpone":
		return fmt.Errorf("not yet: %w", sdk.Postpone(90*time.Second))
	case "goroutines":
		return errors.New(fmt.Sprint(runtime.NumGoroutine()))
	case "post":
		token, _ := u.Secret("TOKEN")
		req.Method, req.Body, req.Header = "POST", []byte("payload"), sdk.Header{"idempotency-key": {m.Key("post")}, "Authorization": {token}}
	case "inject":
		req.Header = sdk.Header{"A": {"b\r\nC: d"}}
	case "timeout":
		req.Timeout = 50 * time.Millisecond
	case "parallel":
		return inParallel(u, req)
	case "repeat":
		for {
			_, _ = u.HTTP(req)
		}
	case "impatient":
		began := time.Now()
		if ballast = make([]byte, 16<<20); time.Since(began) > 500*time.Millisecond {
			return errors.New("timed out")
		}
		return nil
	case "ballast":
		if ballast == nil {
			ballast = make([]byte, 16<<20)
		}
	}
	resp, err := u.HTTP(req)
	switch m.Type() {
	case "panic":
		panic("boom")
	case "spin":
		for {
		}
	case "sleep":
		time.Sleep(time.Hour)
	case "ignore":
		return nil
	case "dead":
		return sdk.DeadLetter("GaveUp", "")
	}
	if err != nil {
		return err
	}
	u.Log(sdk.Info, fmt.Sprint(resp.Status, resp.Header["X-Twice"], string(resp.Body)))
	return resp.Err()
}

func inParallel(u *sdk.Unit, req sdk.Request) error {
	var all sync.WaitGroup
	errs := make([]error, 10)
	for i := range errs {
		all.Go(func() { _, errs[i] = u.HTTP(req) })
	}
	all.Wait()
	return errors.Join(errs...)
}

// Command go has the handlers of careless_test.go. A message's type names one, and its property api is the URL of a mock.
package main

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"parley/sdk"
)

var (
	seen     = map[string]bool{}
	stopIdle = make(chan struct{})
)

func init() { sdk.Handle(handleAll) }

func main() {}

func handleAll(u *sdk.Unit) error {
	for m := range u.Messages() {
		if err := handle(u, m); err != nil {
			return err
		}
		if m.ID() == "c" {
			break
		}
	}
	return nil
}

func handle(u *sdk.Unit, m sdk.Message) error {
	id, api := m.ID(), m.Property("api")
	done := func(suffix string) error { return u.Send("out", sdk.Outgoing{ID: id + suffix}) }
	get := func(ctx context.Context, path string) error {
		response, err := u.HTTP(sdk.Request{Method: http.MethodGet, URL: api + path, Cancel: ctx.Done()})
		if err != nil {
			return err
		}
		return response.Err()
	}
	inThree := func(work func()) {
		for i := range 3 {
			go func() {
				work()
				_ = done(strconv.Itoa(i + 1))
			}()
		}
	}
	switch m.Type() {
	case "unawaitedCalls":
		inThree(func() { _ = get(context.Background(), "/ok") })
		return nil
	case "unawaitedSleeps":
		inThree(func() { time.Sleep(20 * time.Millisecond) })
		return nil
	case "swapsGoroutines": // one ends as another begins, so that their number stays
		close(stopIdle)
		stopIdle = make(chan struct{})
		if id != "b" {
			go func(stop <-chan struct{}) { <-stop }(stopIdle)
			break
		}
		go func() {
			time.Sleep(20 * time.Millisecond)
			_ = done("")
		}()
		return nil
	case "lostRace":
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		go func() { _ = get(ctx, "/hang") }()
		_ = get(ctx, "/ok")
	case "idleTask":
		go func() {
			for range time.Tick(5 * time.Millisecond) {
				seen["tick"] = true
			}
		}()
	case "leftovers":
		if seen[id] {
			return nil
		}
		seen[id] = true
		if err := get(context.Background(), "/unavailable-once"); err != nil {
			return err
		}
	case "selfRetry":
		if string(m.Body()) != "copy" {
			return u.Send("once", sdk.Outgoing{ID: id, Type: m.Type(), Body: []byte("copy"), Delay: time.Millisecond})
		}
	case "json":
		var body struct{ Name string }
		if err := m.JSON(&body); err != nil {
			return err
		}
		return done(body.Name)
	}
	return done("")
}

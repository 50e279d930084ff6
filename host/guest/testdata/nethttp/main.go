// The handler GETs the URL in the body with net/http, as the message type says.
package main

import (
	"errors"
	"io"
	"net/http"
	"time"

	"parley/sdk"
)

func init() { sdk.Handle(handle) }

func main() {}

var proceed, outcome = make(chan bool), make(chan error)

func handle(u *sdk.Unit) error {
	m := u.Message(0)
	url, client := string(m.Body()), &http.Client{}
	get := func() error {
		resp, err := client.Get(url)
		if err != nil {
			return err
		}
		body, err := io.ReadAll(resp.Body)
		u.Log(sdk.Info, resp.Status+" "+string(body))
		return errors.Join(err, resp.Body.Close())
	}
	if configure := transports[m.Type()]; configure != nil {
		transport := http.DefaultTransport.(*http.Transport).Clone()
		configure(transport)
		client.Transport = transport
	}
	switch m.Type() {
	case "own transport":
		client.Transport = &http.Transport{}
	case "own server":
		url = serveOnce()
	case "timeout":
		client.Timeout = 200 * time.Millisecond
	case "leave":
		go func() {
			<-proceed
			outcome <- get()
		}()
		return nil
	case "resume":
		proceed <- true
		return <-outcome
	case "goroutine":
		go func() { outcome <- get() }()
		return <-outcome
	}
	return get()
}

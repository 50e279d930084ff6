// The handler posts each message to the config value api, tells the API that it has the response, and sends that to the queue out.
package main

import "parley/sdk"

func init() { sdk.Handle(handle) }

func main() {}

func handle(u *sdk.Unit) error {
	m, api := u.Message(0), u.Config("api")
	resp, err := u.HTTP(sdk.Request{Method: "POST", URL: api + "/charges", Header: sdk.Header{"Idempotency-Key": {m.Key("charge")}}, Body: m.Body()})
	if err != nil {
		return err
	}
	if err := resp.Err(); err != nil {
		return err
	}
	if err := u.Send("out", sdk.Outgoing{Body: resp.Body}); err != nil {
		return err
	}
	_, err = u.HTTP(sdk.Request{URL: api + "/received"})
	return err
}

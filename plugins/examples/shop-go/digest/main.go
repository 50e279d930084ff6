// Command digest batches the sales of a session into one mail an hour.
package main

import (
	"time"

	"parley/sdk"
)

func init() { sdk.Handle(sdk.ByType{"add": add, "flush": flush}.Handle) }

func main() {}

func add(u *sdk.Unit, m sdk.Message) error {
	sales, hasSales, err := u.Get("sales")
	if err != nil {
		return err
	}
	if hasSales {
		return u.Put("sales", []byte(string(sales)+", "+string(m.Body())))
	}
	if err := u.Send("digest", sdk.Outgoing{Type: "flush", Session: m.Session(), Delay: time.Hour}); err != nil {
		return err
	}
	return u.Put("sales", m.Body())
}

func flush(u *sdk.Unit, _ sdk.Message) error {
	sales, hasSales, err := u.Get("sales")
	if err != nil || !hasSales {
		return err
	}
	if err := u.Send("mail", sdk.Outgoing{Body: []byte("Sold: " + string(sales))}); err != nil {
		return err
	}
	return u.Delete("sales")
}

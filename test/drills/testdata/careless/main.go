// The module of all the neighbours. The variable HABIT says what a plugin does. Its version is a letter, as in the shop.
package main

import (
	"errors"
	"fmt"
	"os"
	"strings"

	"parley/sdk"
)

var (
	marker = []byte("drilled version A")
	kept   [][]byte
	spins  int
	row    = []byte(strings.Repeat("r", 2000))
)

func version() string { return string(marker[len(marker)-1:]) }

func spin() {
	for {
		spins++
	}
}

func send(u *sdk.Unit, queue string, count int) (err error) {
	for range count {
		err = errors.Join(err, u.Send(queue, sdk.Outgoing{Body: row}))
	}
	return err
}

func handle(u *sdk.Unit) error {
	switch os.Getenv("HABIT") {
	case "good":
		return u.Send("done", sdk.Outgoing{Body: fmt.Appendf(nil, "%s %s", u.Message(0).Body(), version())})
	case "loops":
		spin()
	case "leaks":
		kept = append(kept, make([]byte, 4<<20))
	case "hogs":
		for {
			kept = append(kept, make([]byte, 4<<20))
		}
	case "fans":
		return send(u, "rows", 100)
	case "breeds":
		return send(u, u.Message(0).Queue(), 2)
	case "floods":
		for range 1000 {
			fmt.Printf("%.200s\n", row)
		}
	case "fails":
		return errors.New("always")
	case "panics":
		panic("always")
	case "waits":
		_, err := u.HTTP(sdk.Request{URL: u.Config("api")})
		return err
	default:
		return store(u)
	}
	return nil
}

func init() {
	if os.Getenv("HABIT") == "hangs" && version() == "B" {
		spin()
	}
	sdk.Handle(handle)
}

func main() {}

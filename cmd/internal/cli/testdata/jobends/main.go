// Command jobends ends each job in the way that its input names. The config value variant changes some results.
package main

import (
	"errors"
	"strconv"

	"parley/sdk"
)

func init() { sdk.Handle(handle) }

func main() {}

var hoard []byte

func handle(u *sdk.Unit) error {
	variant := u.Config("variant")
	switch string(u.Message(0).Body()) {
	case "secret":
		secret, err := u.Secret("KEY")
		return errors.Join(err, u.SetResult([]byte(strconv.Itoa(len(secret)))))
	case "binary":
		return u.SetResult([]byte("\xff\x00..." + variant))
	case "ellipsis":
		return u.SetResult([]byte("and so on..." + variant))
	case "empty":
		if variant != "" {
			return u.SetResult([]byte(variant))
		}
	case "hungry":
		hoard = make([]byte, 48<<20)
	case "error":
		return errors.New("a\x00b\xffc")
	case "dead":
		return sdk.DeadLetter("a\x00b", "c\x00d")
	}
	return nil
}

// The handler takes 60 MiB in the way that its config names, if it names one, and holds them during a call.
package main

import (
	"bytes"
	"fmt"
	"os"
	"runtime"

	"parley/sdk"
)

func init() { sdk.Handle(handle) }

func main() {}

func mebibyte() []byte { return bytes.Repeat([]byte{1}, 1<<20) }

func handle(u *sdk.Unit) error {
	work := u.Config("work")
	url := u.Config("url")
	var held [][]byte
	for i := range 60 {
		switch work {
		case "heap":
			held = append(held, mebibyte())
		case "file":
			if err := os.WriteFile(fmt.Sprint(i), mebibyte(), 0o600); err != nil {
				return err
			}
		}
	}
	_, err := u.HTTP(sdk.Request{URL: url})
	runtime.KeepAlive(held)
	return err
}

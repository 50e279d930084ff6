// Command command is the handler of the behaviour suite as a WASI command, which has no SDK: it does what such a program can do.
package main

import (
	"fmt"
	"io"
	"os"
)

var kept [][]byte

func main() {
	switch os.Getenv("PARLEY_MESSAGE_TYPE") {
	case "fail":
		fmt.Fprintln(os.Stderr, "there is no stock")
		os.Exit(1)
	case "spin":
		for {
		}
	case "allocate":
		for {
			kept = append(kept, make([]byte, 1<<20))
		}
	}
	if _, err := io.Copy(os.Stdout, os.Stdin); err != nil {
		panic(err)
	}
}

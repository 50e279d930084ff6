// The handler reads the URL in the message as its type says. ../typescript does the same.
package main

import (
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"parley/sdk"
	_ "parley/sdk/http"
)

func init() {
	sdk.Handle(func(u *sdk.Unit) error {
		text, err := read(u.Message(0).Type(), string(u.Message(0).Body()))
		if err != nil {
			return err
		}
		return u.Send("own", sdk.Outgoing{Body: text})
	})
}

func main() {}

var kept io.Reader

func read(verb, url string) ([]byte, error) {
	client := &http.Client{}
	if verb == "timeout" {
		client.Timeout = time.Second
	}
	resp, err := client.Get(url)
	if err != nil {
		return nil, err
	}
	switch verb {
	case "first", "reject":
		defer resp.Body.Close()
		chunk := make([]byte, 100)
		n, err := resp.Body.Read(chunk)
		if verb == "reject" {
			err = errors.New(string(chunk[:n]))
		}
		return chunk[:n], err
	case "count":
		time.Sleep(500 * time.Millisecond) // the server gets ahead
		n, err := io.Copy(io.Discard, resp.Body)
		return strconv.AppendInt(nil, n, 10), err
	case "ignore":
		for i := 1; i < 40 && err == nil; i++ {
			_, err = client.Get(url)
		}
		return []byte("ignored"), err
	case "late":
		bodies := []io.Reader{resp.Body}
		for len(bodies) < 20 {
			if resp, err = client.Get(url); err != nil {
				return nil, err
			}
			bodies = append(bodies, resp.Body)
		}
		return io.ReadAll(io.MultiReader(bodies...))
	case "keep":
		kept = resp.Body
		return []byte("kept"), nil
	case "resume":
		return io.ReadAll(kept)
	}
	return io.ReadAll(resp.Body)
}

//go:build !wasip1

package sdk

import (
	"bytes"
	"encoding/json"
	"strings"

	"parley/sdk/abi"
)

// messageJSON implements message_json with the standard library's decoder: slow, but easy to verify.
func (f host) messageJSON(i uint32, spec string, buf []byte) int32 {
	m := f.message(i)
	if m == nil {
		return int32(abi.ErrIndex)
	}
	doc, err := cutDown(m.Body, spec)
	if err != nil {
		return int32(err.(abi.Errno))
	}
	return fill(buf, string(doc))
}

// cutDown returns a JSON document reduced to the members that spec names. Its errors are of type abi.Errno.
func cutDown(body []byte, spec string) ([]byte, error) {
	want, ok := parseSpec(spec)
	if !ok {
		return nil, abi.ErrInvalid
	}
	var whole json.RawMessage
	if err := json.Unmarshal(body, &whole); err != nil {
		if strings.HasSuffix(err.Error(), "exceeded max depth") {
			return nil, abi.ErrTooDeep
		}
		return nil, abi.ErrFormat
	}
	c := cutter{body: whole, in: json.NewDecoder(bytes.NewReader(whole))}
	c.in.UseNumber()
	c.value(want)
	return c.out, nil
}

// wanted is an object of a spec: the members to keep, by folded name, each with what to keep of it. nil is everything.
type wanted map[string]wanted

// others is the key for members that match no other name. No folded name can equal it.
const others = "\xff"

// cutter copies the wanted parts of a document that is known to be JSON.
type cutter struct {
	body []byte
	in   *json.Decoder
	out  []byte
}

// token returns the next token, and its bytes as they stand in the body.
func (c *cutter) token() (json.Token, []byte) {
	from := c.in.InputOffset()
	token, err := c.in.Token()
	if err != nil {
		panic(err)
	}
	return token, bytes.TrimLeft(c.body[from:c.in.InputOffset()], " \t\r\n,:")
}

// whole returns the bytes of the next value.
func (c *cutter) whole() []byte {
	var value json.RawMessage
	if err := c.in.Decode(&value); err != nil {
		panic(err)
	}
	return value
}

func (c *cutter) value(want wanted) {
	if want == nil {
		c.out = append(c.out, c.whole()...)
		return
	}
	token, text := c.token()
	c.out = append(c.out, text...)
	switch token {
	case json.Delim('['):
		for i := 0; c.in.More(); i++ {
			c.comma(i)
			c.value(want)
		}
	case json.Delim('{'):
		c.members(want)
	default:
		return
	}
	_, end := c.token()
	c.out = append(c.out, end...)
}

func (c *cutter) members(want wanted) {
	for kept := 0; c.in.More(); {
		name, text := c.token()
		inner, ok := want[fold(name.(string))]
		if !ok {
			inner, ok = want[others]
		}
		if !ok {
			c.whole()
			continue
		}
		c.comma(kept)
		kept++
		c.out = append(append(c.out, text...), ':')
		c.value(inner)
	}
}

func (c *cutter) comma(before int) {
	if before > 0 {
		c.out = append(c.out, ',')
	}
}

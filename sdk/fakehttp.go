//go:build !wasip1

package sdk

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"strconv"
	"time"

	"parley/sdk/abi"
)

// fakeCall is the outcome of a call.
type fakeCall struct {
	resp *Response
	err  error
}

func (f host) httpStart(req *Request, headers []byte) int32 {
	uploads := false
	abi.ParseProperties(headers, func(name, _ []byte) { uploads = uploads || string(name) == abi.HeaderUpload })
	if uploads { // a fake request is whole
		return int32(abi.ErrInvalid)
	}
	f.staged.Calls = append(f.staged.Calls, *req)
	c := fakeCall{err: &HTTPError{abi.ErrDenied, "the handler called " + req.URL + ", but Fake.HTTP is not set"}}
	if f.HTTP != nil {
		c.resp, c.err = f.HTTP(*req)
	}
	if c.resp == nil && c.err == nil {
		c.resp = &Response{}
	}
	f.calls = append(f.calls, c)
	return int32(len(f.calls))
}

func (f host) httpWait(call int32, _ int64) int32 {
	c, code := f.calls[call-1], abi.ErrUnreachable
	if c.err != nil {
		errors.As(c.err, &code)
		return int32(code)
	}
	return int32(cmp.Or(c.resp.Status, 200))
}

func (f host) httpRead(call int32, part uint32, buf []byte) int32 {
	if part >= abi.PartChunk || call == 0 { // a fake response is whole
		return int32(abi.ErrField)
	}
	c := f.calls[call-1]
	if c.err != nil {
		return fill(buf, c.err.Error())
	}
	if part == abi.PartBody {
		return fill(buf, string(c.resp.Body))
	}
	var list []byte
	for name, values := range c.resp.Header {
		for _, value := range values {
			list = abi.AppendProperty(list, name, value)
		}
	}
	return fill(buf, string(list))
}

func (host) httpClose(int32) int32 { return 0 }

func (f host) messageKey(i uint32, label string, buf []byte) int32 {
	m := f.message(i)
	if m == nil {
		return int32(abi.ErrIndex)
	}
	k := sha256.Sum256([]byte(m.uid(i) + "\n" + label))
	return fill(buf, fmt.Sprintf("%x-%x-4%03x-8%03x-%x", k[:4], k[4:6], k[6], k[8], k[10:16]))
}

// uid returns the uid of message i: m.UID, or one derived from its id and position.
func (m *FakeMessage) uid(i uint32) string {
	return cmp.Or(m.UID, m.ID+"#"+strconv.FormatInt(m.Sequence+int64(i), 10))
}

func (f host) postpone(ms int64) int32 {
	f.staged.Postponed, f.staged.Pause = true, time.Duration(ms)*time.Millisecond
	return 0
}

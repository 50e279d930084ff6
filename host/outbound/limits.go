package outbound

import (
	"cmp"
	"fmt"
	"time"
)

// Limits bound the calls of one attempt. A zero field has the default.
type Limits struct {
	Calls    int           // started in all
	Open     int           // started and not closed
	Request  int           // bytes of URL, headers and body
	Response int           // bytes of the body, after decompression
	Time     time.Duration // of one call, from its start to the last byte of the response
}

// DefaultLimits are the limits of a plugin that sets none.
var DefaultLimits = Limits{Calls: 100, Open: 16, Request: 1 << 20, Response: 4 << 20, Time: 10 * time.Second}

// CheckRequest returns an ErrTooLarge for a request of more bytes than allowed.
func (l Limits) CheckRequest(size int) error {
	if size > l.Request {
		return fmt.Errorf("%w: the request has %d bytes, and limits.http_request is %d", ErrTooLarge, size, l.Request)
	}
	return nil
}

// WithDefaults fills in the zero fields.
func (l Limits) WithDefaults() Limits {
	d := DefaultLimits
	return Limits{cmp.Or(l.Calls, d.Calls), cmp.Or(l.Open, d.Open), cmp.Or(l.Request, d.Request), cmp.Or(l.Response, d.Response), cmp.Or(l.Time, d.Time)}
}

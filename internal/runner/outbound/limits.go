package outbound

import (
	"cmp"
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

// DefaultLimits are the limits of a plugin that sets none. PluginRules relaxes them for transfers.
var DefaultLimits = Limits{Calls: 100, Open: 16, Request: 1 << 20, Response: 4 << 20, Time: 10 * time.Second}

// WithDefaults fills in the zero fields.
func (l Limits) WithDefaults() Limits {
	d := DefaultLimits
	return Limits{cmp.Or(l.Calls, d.Calls), cmp.Or(l.Open, d.Open), cmp.Or(l.Request, d.Request), cmp.Or(l.Response, d.Response), cmp.Or(l.Time, d.Time)}
}

// maxWholeResponse is the default limit on a response that a handler does not stream.
const maxWholeResponse = 64 << 20

// PluginRules returns the rules of a handler. Where it sets no limit, a transfer may be of any size and last as long as it makes progress.
func PluginRules(grants []Grant, stated Limits) Rules {
	rules := Rules{Grants: grants, Limits: stated.WithDefaults(), isHandler: true, anyRequest: stated.Request == 0, limitStalls: stated.Time == 0}
	if stated.Response == 0 {
		rules.LimitUnread, rules.wholeResponse = true, maxWholeResponse
	}
	return rules
}

// Effective returns the limits on a whole request and a whole response, with the others. A Request of 0 is unlimited.
func (r *Rules) Effective() Limits {
	limits := r.Limits
	limits.Response = max(limits.Response, r.wholeResponse)
	if r.anyRequest {
		limits.Request = 0
	}
	return limits
}

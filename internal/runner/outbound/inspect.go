package outbound

import (
	"cmp"
	"maps"
	"slices"

	"parley/host"
	"parley/internal/model"
)

// maxListedBreakers bounds the destinations in a heartbeat.
const maxListedBreakers = 20

// Inspect returns the limits of rules, and the destinations whose circuit breakers have been open longest. redact removes secrets from a text.
// c may be nil.
func (c *Client) Inspect(rules *Rules, redact func(string) string) host.Inspection {
	var state host.Inspection
	if l := rules.Effective(); len(rules.Grants) > 0 {
		state.Limits = model.AttemptLimits{HTTPCalls: l.Calls, HTTPOpen: l.Open, HTTPRequest: l.Request, HTTPResponse: l.Response, HTTPTime: l.Time}
	}
	if c != nil {
		state.Breakers = c.breakers.listOpen()
	}
	for i := range state.Breakers {
		b := &state.Breakers[i]
		b.Destination, b.Reason = redact(b.Destination), redact(b.Reason)
	}
	return state
}

func (bs *breakers) listOpen() []model.OpenBreakers {
	bs.mu.Lock()
	byOrigin := map[Origin]model.OpenBreakers{}
	for _, b := range bs.failing {
		if b.pause == 0 {
			continue
		}
		open := byOrigin[b.to]
		if open.Count++; open.Count == 1 || b.openedAt.Before(open.Since) {
			open.Since, open.Reason = b.openedAt, b.reason
		}
		byOrigin[b.to] = open
	}
	bs.mu.Unlock()
	oldest := slices.SortedFunc(maps.Keys(byOrigin), func(a, b Origin) int {
		return cmp.Or(byOrigin[a].Since.Compare(byOrigin[b].Since), cmp.Compare(a.Host, b.Host))
	})
	var all []model.OpenBreakers
	for _, to := range oldest[:min(len(oldest), maxListedBreakers)] {
		open := byOrigin[to]
		open.Destination = to.String()
		all = append(all, open)
	}
	return all
}

// Usage returns how much the calls used of their limits. Call it after End.
func (s *Session) Usage() model.Usage { return s.usage }

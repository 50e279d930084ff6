package outbound

import (
	"fmt"
	"hash/maphash"
	"slices"
	"strconv"

	"parley/internal/model"
)

// route says how a call travels and which circuit breakers it passes.
type route struct {
	to      Origin
	public  bool   // only the grant https://* covers it
	partial bool   // the plugin has other tenants or destinations, about which a failure says nothing
	fairKey string // see host.Invocation
	message uint64 // a hash of its uid

	// A call with a tenant has that breaker of its own. The origin's then opens only if it cannot be reached at all.
	origin, tenant breakerID
	// resource tells the calls of an origin without tenants apart, so that its probes can rotate.
	resource breakerID
}

// breakerID is a hash, so a breaker takes the same memory whatever the length of its URL. 0 is none.
type breakerID uint64

var breakerSeed = maphash.MakeSeed()

func idOf(to Origin, fairKey, target string) breakerID {
	type identity struct {
		to              Origin
		fairKey, target string
	}
	return breakerID(maphash.Comparable(breakerSeed, identity{to, fairKey, target}) | 1)
}

// route returns the route of req. Errors: ErrInvalid, MissingGrantError.
func (r *Rules) route(req *model.HTTPRequest, fairKey string) (route, error) {
	to, err := OriginOf(req.URL)
	if err != nil {
		return route{}, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	via := route{to: to, fairKey: fairKey, origin: idOf(to, "", "")}
	named := slices.IndexFunc(r.Grants, func(g Grant) bool { return g.Covers(Grant{Origin: to}) })
	if via.public = named < 0; via.public && (to.Scheme != "https" || !slices.ContainsFunc(r.Grants, Grant.AnyPublic)) {
		return via, &MissingGrantError{to.String()}
	}
	switch {
	case r.BreakerPerURL:
		via.tenant = idOf(to, fairKey, req.URL.String())
	case fairKey != "":
		via.tenant = idOf(to, fairKey, "")
	default:
		via.resource = idOf(to, "", req.URL.RequestURI())
	}
	via.partial = via.tenant != 0 || via.public || r.Grants[named].Subdomains
	return via, nil
}

// label names one of the route's breakers in events. It has no path, which may hold a secret.
func (r *route) label(id breakerID) string {
	if id == r.origin || r.fairKey == "" {
		return r.to.String()
	}
	return r.to.String() + " for " + strconv.Quote(r.fairKey)
}

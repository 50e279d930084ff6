package outbound

import (
	"errors"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

func routeTo(t *testing.T, url, fairKey string) *route {
	req, err := NewRequest("", url, nil)
	if err != nil {
		t.Fatal(err)
	}
	named, _ := ParseGrant("https://a.test")
	via, err := (&Rules{Grants: []Grant{named, anyPublic}}).route(req, fairKey)
	if err != nil {
		t.Fatal(err)
	}
	return &via
}

func (bs *breakers) open(o outage) {
	for i := range messagesToOpen {
		bs.postponed(&o, strconv.Itoa(i), "")
	}
}

// probeTimes offers each route in turn for a span of time, and returns after how many seconds the last one was admitted. Every call takes took and fails.
func (bs *breakers) probeTimes(span, took time.Duration, routes ...*route) (seconds []int) {
	for began := time.Now(); time.Since(began) < span; time.Sleep(100 * time.Millisecond) {
		for i, r := range routes {
			start := time.Now()
			if probed, err := bs.admit(r, &Rules{Limits: Limits{Time: took}}); err == nil {
				time.Sleep(took)
				bs.probeEnded(r, probed, start)
				if i == len(routes)-1 {
					seconds = append(seconds, int(start.Sub(began)/time.Second))
				}
			}
		}
	}
	return seconds
}

func TestProbes(t *testing.T) {
	bad, good, tenant := routeTo(t, "https://a.test/bad", ""), routeTo(t, "https://a.test/good", ""), routeTo(t, "https://a.test/bad", "tenant=a")
	for name, c := range map[string]struct {
		failure outage
		took    time.Duration
		offered []*route
		want    []int
	}{
		"wait for Retry-After":                 {outage{route: bad, retryAfter: 45 * time.Second}, 0, []*route{bad}, []int{45, 47, 51, 59}},
		"rotate to another path":               {outage{route: bad}, 0, []*route{bad, good}, []int{1, 5, 15, 25, 35, 45, 55}},
		"rotate during another's Retry-After":  {outage{route: bad, retryAfter: time.Hour}, 0, []*route{bad, good}, []int{1, 3, 7, 15, 25, 35, 45, 55}},
		"are rare for a tenant that hangs":     {outage{route: tenant}, 10 * time.Second, []*route{tenant}, []int{1, 51}},
		"are shared while nobody can connect":  {outage{route: tenant, unreachable: true}, 0, []*route{routeTo(t, "https://a.test", "tenant=b")}, []int{1, 3, 7, 15, 25, 35, 45, 55}},
		"of a tenant wait on all of its paths": {outage{route: tenant, retryAfter: time.Hour}, 0, []*route{routeTo(t, "https://a.test/other", "tenant=a")}, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			var bs breakers
			bs.open(c.failure)
			if got := bs.probeTimes(time.Minute, c.took, c.offered...); !slices.Equal(got, c.want) {
				t.Errorf("probes %s: after %v seconds, want %v", name, got, c.want)
			}
		})
	}
}

func TestAnEarlierCallsSuccessDoesNotCancelARetryAfter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var bs breakers
		r, start := routeTo(t, "https://a.test", "tenant=a"), time.Now()
		time.Sleep(time.Millisecond)
		bs.postponed(&outage{route: r, rateLimited: true, retryAfter: time.Minute}, "1", "")
		bs.succeeded(r, r.tenant, start)
		_, err := bs.admit(r, &Rules{})
		if open, ok := errors.AsType[*openError](err); !ok || open.retryAfter != time.Minute {
			t.Errorf("got %#v", err)
		}
	})
}

func TestBreakersAndTheirEventsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		events := map[bool]int{}
		bs := breakers{changed: func(_ string, open bool, _ string) { events[open]++ }}
		routes := make([]route, 100_000)
		for i := range routes {
			routes[i] = route{to: Origin{"https", "a.test", 443}, tenant: breakerID(i + 1)}
			bs.postponed(&outage{route: &routes[i], rateLimited: true, retryAfter: time.Minute}, "1", "")
		}
		if len(bs.failing) != maxBreakers {
			t.Errorf("%d breakers", len(bs.failing))
		}
		for i := range routes {
			bs.succeeded(&routes[i], routes[i].tenant, time.Now())
		}
		if events[true] != openingsPerMinute || events[false] > events[true] || len(bs.failing) != 0 {
			t.Errorf("events %v, and %d breakers are left", events, len(bs.failing))
		}
	})
}

func TestTwoTimeoutsOpenATenantsBreaker(t *testing.T) {
	t.Parallel()
	for fairKey, want := range map[string]bool{"tenant=a": true, "": false} {
		var bs breakers
		timeout := &outage{route: routeTo(t, "https://a.test", fairKey), limit: "limits.http_time"}
		first := bs.postponed(timeout, "1", "").pause
		if second := bs.postponed(timeout, "2", "").pause; first > 0 || (second > 0) != want {
			t.Errorf("with the key %q the pauses are %v and %v", fairKey, first, second)
		}
	}
}

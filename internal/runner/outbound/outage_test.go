package outbound

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/host"
	"parley/internal/model"
)

// statuses answers /STATUS with that status and the query as Retry-After, and never answers /hang.
func statuses(t *testing.T, calls *atomic.Int64) string {
	return serve(t, func(w writer, r request) {
		calls.Add(1)
		status, err := strconv.Atoi(r.URL.Path[1:])
		if err != nil {
			<-r.Context().Done()
			return
		}
		w.Header().Set("Retry-After", r.URL.RawQuery)
		w.WriteHeader(status)
	}).URL
}

func rolledBack(s *Session) (res host.Result) {
	res.Settlement = model.Settlement{Verdict: model.VerdictRollback, FailReason: model.ReasonHandlerError, FailText: "failed", Pause: -1}
	s.Postpone(&res)
	return res
}

func TestWhichFailuresArePostponed(t *testing.T) {
	a, b := statuses(t, new(atomic.Int64)), statuses(t, new(atomic.Int64))
	for _, c := range []struct {
		calls []string
		want  bool
	}{
		{nil, false},
		{[]string{a + "/408"}, true},
		{[]string{a + "/429"}, true},
		{[]string{a + "/502"}, true},
		{[]string{a + "/503"}, true},
		{[]string{a + "/504"}, true},
		{[]string{a + "/529"}, true},
		{[]string{a + "/500"}, false},
		{[]string{a + "/404"}, false},
		{[]string{a + "/503", a + "/200"}, false},
		{[]string{a + "/503", a + "/400"}, false},
		{[]string{a + "/200", a + "/503"}, true},
		{[]string{a + "/503", b + "/200"}, true},
		{[]string{a + "/hang"}, true},
		{[]string{b + "/400", a + "/hang"}, false},
	} {
		x := newTester(t, Options{Unavailable: []int{529}}, a, b)
		s := x.session()
		for _, url := range c.calls {
			call, _ := x.start(s, url)
			if strings.HasSuffix(url, "hang") {
				_, _ = s.Poll(call)
			} else {
				_, _ = s.Wait(call)
			}
			s.Close(call)
		}
		got := rolledBack(s).Settlement
		if postponed := got.Verdict == model.VerdictPostpone && got.FailReason == model.ReasonRemoteUnavailable; postponed != c.want {
			t.Errorf("%v: got %+v", c.calls, got)
		}
	}
}

func TestAConcurrentSuccessDoesNotEndAnOutage(t *testing.T) {
	url := statuses(t, new(atomic.Int64))
	x := newTester(t, Options{}, url)
	s := x.session()
	first, _ := x.start(s, url+"/503?120")
	second, _ := x.start(s, url+"/200")
	_, _ = s.Wait(first)
	_, _ = s.Wait(second)
	got := rolledBack(s).Settlement
	if got.Pause < 120*time.Second || got.Pause > 132*time.Second || got.FailText != url+": HTTP 503 Service Unavailable; failed" {
		t.Errorf("got %+v", got)
	}
}

func TestRetryAfter(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	date := func(d time.Duration) string { return now.Add(d).Format(http.TimeFormat) }
	for value, want := range map[string]time.Duration{
		"": 0, "0": 0, "-5": 0, "soon": 0, "7": 7 * time.Second, "86400": time.Hour, strings.Repeat("9", 30): time.Hour,
		date(time.Minute): time.Minute, date(-time.Minute): 0, date(48 * time.Hour): time.Hour,
	} {
		if got := retryAfter(value, now); got != want {
			t.Errorf("%q: got %v, want %v", value, got, want)
		}
	}
}

func TestABreakerOpensForOneDestinationAfterFiveMessages(t *testing.T) {
	var calls atomic.Int64
	down, up := statuses(t, &calls), statuses(t, new(atomic.Int64))
	var changes []string
	x := newTester(t, Options{OnCircuit: func(to string, open bool, reason string) {
		changes = append(changes, fmt.Sprint(to, " ", open, " ", reason))
	}}, down, up)
	attempt := func(url string) host.Result {
		s := x.session()
		_, _ = x.get(s, url)
		return rolledBack(s)
	}
	for range 20 {
		x.messages = 0 // the same message
		attempt(down + "/503")
	}
	for range 3 {
		attempt(down + "/503")
	}
	if calls.Load() != 23 || len(changes) > 0 {
		t.Fatalf("four messages: %d calls, changes %q", calls.Load(), changes)
	}
	attempt(down + "/503")
	for _, b := range x.client.breakers.failing {
		b.nextProbe = time.Now().Add(time.Hour)
	}
	if res := attempt(down + "/200"); !res.CircuitOpen || res.Settlement.Verdict != model.VerdictPostpone || calls.Load() != 24 {
		t.Errorf("behind the open breaker: %+v after %d calls", res, calls.Load())
	}
	if res := attempt(up + "/200"); res.Settlement.Verdict != model.VerdictRollback {
		t.Errorf("the other destination: %+v", res)
	}
	for _, b := range x.client.breakers.failing {
		b.nextProbe = time.Time{}
	}
	attempt(down + "/200")
	if want := []string{down + " true HTTP 503 Service Unavailable", down + " false "}; !slices.Equal(changes, want) {
		t.Errorf("changes %q, want %q", changes, want)
	}
}

func TestAnOpenBreakerLetsOneProbeThroughInEachPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var bs breakers
		to, began := &route{origin: 1}, time.Now()
		for i := range messagesToOpen {
			bs.postponed(&outage{route: to}, strconv.Itoa(i), "")
		}
		var probes []int
		for tick := time.Tick(100 * time.Millisecond); time.Since(began) < 40*time.Second; <-tick {
			if _, err := bs.admit(to, &Rules{Limits: Limits{Time: time.Second}}); err == nil {
				probes = append(probes, int(time.Since(began)/time.Second))
			}
		}
		if want := []int{1, 3, 7, 15, 25, 35}; !slices.Equal(probes, want) {
			t.Errorf("probes after %v seconds, want %v", probes, want)
		}
	})
}

package outbound

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/model"
)

func TestOnlyAStatedTimeLimitsATransferThatMakesProgress(t *testing.T) {
	for _, stated := range []time.Duration{0, DefaultLimits.Time} {
		synctest.Test(t, func(t *testing.T) {
			rules := PluginRules(nil, Limits{Time: stated})
			timer := callTimer{limit: rules.Limits.Time, perWait: rules.limitStalls}
			var expired atomic.Bool
			timer.start(func() { expired.Store(true) })
			for range 5 {
				<-time.After(9 * time.Second)
				timer.progressed()
			}
			resume := timer.pauseForHandler()
			<-time.After(time.Minute)
			if resume(); expired.Load() != (stated > 0) {
				t.Errorf("http_time %v: expired is %v", stated, expired.Load())
			}
			if <-time.After(11 * time.Second); !expired.Load() {
				t.Error("a stalled call did not expire")
			}
		})
	}
}

func TestAnInterceptorSeesTheStartOfAnUploadAndLetsItFinish(t *testing.T) {
	for size, want := range map[int]int{10: 10, 3 << 20: wholeRequest + 1} {
		x := newTester(t, Options{}, "https://api.test")
		x.rules.anyRequest = true
		s, seen := x.session(), 0
		s.inv.HTTP = func(req *model.HTTPRequest, _ model.HTTPTransport) (model.HTTPTransport, error) {
			seen = len(req.Body)
			return func(context.Context) (*model.HTTPResponse, error) { return &model.HTTPResponse{Status: 200}, nil }, nil
		}
		req, _ := NewRequest("PUT", "https://api.test", nil)
		c, err := s.Upload(req, -1)
		for data, n := make([]byte, size), 0; len(data) > 0 && err == nil; data = data[n:] {
			if n, err = s.Write(c, data); n == 0 && err == nil {
				<-s.Finished()
			}
		}
		if err == nil {
			_, err = s.Write(c, nil)
		}
		if err == nil {
			_, err = s.Wait(c)
		}
		if err != nil || seen != want {
			t.Errorf("of %d bytes it saw %d: %v", size, seen, err)
		}
	}
}

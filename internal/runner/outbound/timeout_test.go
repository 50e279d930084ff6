package outbound

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// slowAPI is a server in memory, for a fake clock. Like a socket's buffer, it takes a whole request at once.
type slowAPI struct {
	*tester
	conns       chan net.Conn
	latency     atomic.Int64
	own         time.Duration // the handler's timeout
	method, key string

	mu    sync.Mutex
	waits map[string][]time.Duration // of each message's requests
}

func (a *slowAPI) Addr() net.Addr { return &net.TCPAddr{} }
func (a *slowAPI) Close() error   { close(a.conns); return nil }

func (a *slowAPI) Accept() (net.Conn, error) {
	if conn, ok := <-a.conns; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func newSlowAPI(t *testing.T, latency, stated time.Duration) *slowAPI {
	a := &slowAPI{method: "PUT", conns: make(chan net.Conn), waits: map[string][]time.Duration{}}
	a.latency.Store(int64(latency))
	dial := func(context.Context, netip.AddrPort) (net.Conn, error) {
		near, far := net.Pipe()
		a.conns <- far
		return near, nil
	}
	a.tester = newTester(t, Options{Network: &Network{Dial: dial}}, "http://127.0.0.1")
	if a.rules = PluginRules(a.rules.Grants, Limits{Time: stated}); stated == 0 {
		a.rules.MaxTime = 5 * time.Minute
	}
	server := &http.Server{Handler: http.HandlerFunc(func(_ writer, r request) {
		start, uid := time.Now(), r.Header.Get("Uid")
		_, _ = io.Copy(io.Discard, r.Body)
		select {
		case <-time.After(time.Duration(a.latency.Load())):
		case <-r.Context().Done():
		}
		a.mu.Lock()
		defer a.mu.Unlock()
		a.waits[uid] = append(a.waits[uid], time.Since(start)/time.Second)
	})}
	go func() { _ = server.Serve(a) }()
	t.Cleanup(func() { _ = server.Close() })
	return a
}

// deliver makes up to so many attempts at a message, and returns the seconds that each of its requests took.
func (a *slowAPI) deliver(message, attempts, size int) (waits []time.Duration, succeeded bool) {
	uid := strconv.Itoa(message)
	for attempt := 1; attempt <= attempts && !succeeded; attempt++ {
		inv := &host.Invocation{Attempt: attempt, Unit: &model.Unit{Messages: []broker.Message{{StoredUID: uid}}}}
		s := NewSession(a.t.Context(), a.client, &a.rules, inv, func(text string) string { return text })
		req, _ := NewRequest(a.method, "http://127.0.0.1", make([]byte, size))
		if a.key != "" {
			req.Header.Set("Idempotency-Key", a.key)
		}
		req.Header.Set("Uid", uid)
		c, err := s.Start(req)
		if err == nil {
			c.AllowTime(a.own)
			_, err = s.Wait(c)
		}
		if succeeded = err == nil; !succeeded {
			rolledBack(s)
		}
		s.End()
		<-time.After(11 * time.Second)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.waits[uid], succeeded
}

func TestADefaultTimeoutGrows(t *testing.T) {
	type seconds = []time.Duration
	for name, c := range map[string]struct {
		latency, stated time.Duration
		size            int
		first, next     seconds
	}{
		"slow":                   {15, 0, 0, seconds{10, 15}, seconds{15}},
		"very slow":              {290, 0, 0, seconds{10, 30, 290}, seconds{290}},
		"upload":                 {25, 0, 5e6, seconds{25}, seconds{25}},
		"stated":                 {15, 10, 0, seconds{10, 10, 10}, seconds{10, 10, 10}},
		"stated, with an upload": {25, 10, 5e6, seconds{10, 10, 10}, seconds{10, 10, 10}},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := newSlowAPI(t, c.latency*time.Second, c.stated*time.Second)
			for message, want := range []seconds{c.first, c.next} {
				if got, ok := a.deliver(message, 3, c.size); !slices.Equal(got, want) || ok != (c.stated == 0) {
					t.Errorf("%s, message %d: waited %d s, want %d; succeeded: %t", name, message, got, want, ok)
				}
			}
		})
	}
}

func TestADefaultTimeoutGrowsToTheHandlersOwn(t *testing.T) {
	for _, c := range []struct{ latency, stated, own, want time.Duration }{{12, 0, 30, 12}, {40, 0, 30, 30}, {12, 0, 5, 10}, {12, 10, 30, 10}, {900, 0, 800, 300}} {
		synctest.Test(t, func(t *testing.T) {
			a := newSlowAPI(t, c.latency*time.Second, c.stated*time.Second)
			a.own = c.own * time.Second
			if got, _ := a.deliver(0, 1, 0); !slices.Equal(got, []time.Duration{c.want}) {
				t.Errorf("%d: waited %d s", c, got)
			}
		})
	}
}

func TestAProbeIgnoresTheHandlersTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newSlowAPI(t, time.Hour, 0)
		for message := range messagesToOpen {
			a.deliver(message, 1, 0)
		}
		a.own = 200 * time.Second
		if got, _ := a.deliver(messagesToOpen, 1, 0); !slices.Equal(got, []time.Duration{30}) {
			t.Errorf("the probe waited %d s, want 30", got)
		}
	})
}

func TestManySlowCallsSucceedByTheirThirdTry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newSlowAPI(t, 100*time.Second, 0)
		var messages sync.WaitGroup
		for message := range 200 {
			messages.Go(func() {
				if waits, ok := a.deliver(message, 30, 0); !ok || len(waits) > 3 {
					t.Errorf("message %d waited %d s; succeeded: %t", message, waits, ok)
				}
			})
			<-time.After(time.Second)
		}
		messages.Wait()
	})
}

func TestAHungDestinationGetsFewLongProbes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newSlowAPI(t, 24*time.Hour, 0)
		for message := range messagesToOpen {
			a.deliver(message, 1, 0)
		}
		if got, _ := a.deliver(messagesToOpen, 4, 0); !slices.Equal(got, []time.Duration{30, 300, 10, 10}) {
			t.Errorf("the probes waited %d s", got)
		}
		for message := range messagesToOpen {
			if got, _ := a.deliver(message, 3, 0); !slices.Equal(got, []time.Duration{10, 10, 10}) {
				t.Errorf("message %d waited %d s", message, got)
			}
		}
	})
}

func TestAHungDestinationThatComesBackSlowAnswersTheThirdTry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newSlowAPI(t, 24*time.Hour, 0)
		for message := range messagesToOpen + 2 {
			a.deliver(message, 1, 0)
		}
		a.latency.Store(int64(100 * time.Second))
		if got, ok := a.deliver(100, 20, 0); !ok || !slices.Equal(got, []time.Duration{10, 10, 100}) {
			t.Errorf("the tries waited %d s; succeeded: %t", got, ok)
		}
	})
}

func TestADefaultTimeoutDoesNotRepeatAPost(t *testing.T) {
	for _, c := range []struct {
		method, key string
		stated      time.Duration
		want        []time.Duration
	}{
		{"POST", "", 0, []time.Duration{45}},
		{"PATCH", "", 0, []time.Duration{45}},
		{"POST", "order-7", 0, []time.Duration{10, 30, 45}},
		{"POST", "", 10 * time.Second, []time.Duration{10, 10, 10}},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := newSlowAPI(t, 45*time.Second, c.stated)
			a.method, a.key = c.method, c.key
			if got, _ := a.deliver(0, 3, 0); !slices.Equal(got, c.want) {
				t.Errorf("%+v: the server saw requests of %d seconds", c, got)
			}
		})
	}
}

package demo

import (
	"context"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/outbound"
	"parley/host/push"
)

// notify is the queue whose messages are POSTed to a flakyAPI.
const notify = "notify"

// flakyAPI answers 503 to the first request with each idempotency key.
type flakyAPI struct {
	server *http.Server

	mu    sync.Mutex
	calls map[string]int // by key
}

// ServeHTTP implements http.Handler.
func (api *flakyAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	api.mu.Lock()
	defer api.mu.Unlock()
	key := r.Header.Get("Idempotency-Key")
	if api.calls[key]++; api.calls[key] == 1 {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
}

// startAPI serves a flakyAPI on loopback until the demo closes, and returns the push plugin that calls it.
func (d *demo) startAPI() (host.PluginConfig, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return host.PluginConfig{}, err
	}
	d.api = &flakyAPI{calls: map[string]int{}}
	d.api.server = &http.Server{Handler: d.api, ReadHeaderTimeout: time.Minute}
	go func() { _ = d.api.server.Serve(listener) }() // it returns when the demo closes the server
	runner, err := push.New(push.Options{URL: "http://" + listener.Addr().String(), Client: outbound.NewClient(outbound.Options{})})
	return host.PluginConfig{Name: notify, Queue: notify, Runner: runner}, err
}

// notifyQueue dead-letters at the first failure, to show that an outage is none.
func notifyQueue() broker.QueueSettings {
	q := broker.DefaultQueue(notify, false)
	q.MaxDelivery = 1
	return q
}

// outage shows that an unavailable API postpones messages instead of failing them.
func (d *demo) outage(ctx context.Context) error {
	const webhooks = 3
	for i := range webhooks {
		if _, err := d.b.Send(ctx, notify, broker.Outgoing{Body: []byte(`{"order": ` + strconv.Itoa(i) + `}`)}); err != nil {
			return err
		}
	}
	var counts broker.Counts
	err := d.until(ctx, "the outgoing webhooks", func() (done bool, err error) {
		counts, err = d.counts(ctx, notify)
		return counts.Ready+counts.Locked+counts.Retrying == 0, err
	})
	if err != nil {
		return err
	}
	d.api.mu.Lock()
	defer d.api.mu.Unlock()
	calls := 0
	for _, n := range d.api.calls {
		calls += n
	}
	d.head("8. An API answers 503 to %d outgoing webhooks. They are postponed without counting a failure: %d calls, %d idempotency keys, %d dead letters.",
		webhooks, calls, len(d.api.calls), counts.DeadLetter)
	d.check("idempotency keys", len(d.api.calls), webhooks)
	d.check("calls of the API", calls, 2*webhooks)
	d.check("dead letters after the outage", counts.DeadLetter, 0)
	return nil
}

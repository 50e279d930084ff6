package contenders

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"time"

	"parley/bench/measure"
	"parley/host/guest"
	"parley/internal/runner/outbound"
)

const (
	httpWorkers = 1000
	httpDelay   = 100 * time.Millisecond
)

var httpWork = fmt.Sprintf("%d workers, each POSTs its message with an idempotency key to a server in this process that answers after %s", httpWorkers, httpDelay)

// slowAPI answers every request after httpDelay.
type slowAPI struct {
	*httptest.Server
	calls atomic.Int64
}

func startSlowAPI() *slowAPI {
	api := &slowAPI{}
	api.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		api.calls.Add(1)
		time.Sleep(httpDelay)
		_, _ = io.WriteString(w, `{"ok":true}`)
	}))
	return api
}

// called fails unless there was one call per message.
func (api *slowAPI) called(want int) error {
	if got := api.calls.Load(); got != int64(want) {
		return fmt.Errorf("the server got %d calls, want %d", got, want)
	}
	return nil
}

// parleyHTTP is a host whose plugin calls a slowAPI.
type parleyHTTP struct {
	*parleyDrain
	api    *slowAPI
	client *outbound.Client
}

// openParleyHTTP opens a host with the named plugin.
func openParleyHTTP(ctx context.Context, addr string, guests *Guests, plugin string) (measure.Side, error) {
	p, err := openParley(ctx, addr)
	if err != nil {
		return nil, err
	}
	side := &parleyHTTP{&parleyDrain{parley: p, fill: fillPlain}, startSlowAPI(), outbound.NewClient(outbound.Options{})}
	url := side.api.URL
	runner, err := guests.loadWith(ctx, plugin, guest.Options{
		HTTP: side.client, Config: map[string]string{"url": url}, Capabilities: []guest.Capability{guest.ToHTTP + guest.Capability(url)},
	})
	if err != nil {
		return nil, errors.Join(err, side.Close())
	}
	p.activate(parleySource, runner, httpWorkers)
	return side, nil
}

// Verify implements measure.Side.
func (s *parleyHTTP) Verify(ctx context.Context) error {
	return errors.Join(s.parleyDrain.Verify(ctx), s.api.called(s.want))
}

// Close implements measure.Side.
func (s *parleyHTTP) Close() error {
	defer s.api.Close()
	defer s.client.Close()
	return s.parleyDrain.Close()
}

package console

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"time"

	"parley/admin"
	"parley/api"
)

// Serve serves only the console on listener until ctx ends, and closes both. With recordHistory it also samples the traffic, so that the
// charts continue while no host is up.
func (h *Handler) Serve(ctx context.Context, listener net.Listener, recordHistory bool) error {
	defer h.Close()
	ctx, stop := context.WithCancel(ctx)
	server := &http.Server{Handler: h, ReadHeaderTimeout: 10 * time.Second, ReadTimeout: time.Minute, IdleTimeout: time.Minute}
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer stop()
	tasks.Go(func() {
		<-ctx.Done()
		_ = server.Close() // Serve reports what matters
	})
	if recordHistory {
		tasks.Go(func() { h.recordHistory(ctx) })
	}
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func (h *Handler) recordHistory(ctx context.Context) {
	ctx = admin.WithPrincipal(ctx, api.Principal{Name: "console", Role: api.RoleManage})
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		_ = h.admin.RecordHistory(ctx) // a lost sample is a gap in a chart, and pages report an outage
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

package wake

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/internal/system/sleep"
)

const rollCallTime = time.Minute

// RollCall is redisbroker.Broker.RollCall.
func (h *Hub) RollCall(ctx context.Context, name string) (heard func() []string) {
	began := time.Now()
	peers := map[string]bool{} // guarded by h.mu
	mustAsk, mustAnswer := make(chan struct{}, 1), make(chan struct{}, 1)
	ask := sync.OnceFunc(func() { mustAsk <- struct{}{} })
	stop := h.listenAmong(h.hosts, func(words string) {
		verb, peer, _ := strings.Cut(words, " ")
		if isSubscribed := words == ""; isSubscribed { // an earlier answer would be lost
			ask()
			return
		}
		if peer == name {
			return
		}
		if time.Since(began) < rollCallTime {
			peers[peer] = true
		}
		if verb == "ask" {
			sleep.Wake(mustAnswer)
		}
	})
	go func() {
		defer stop()
		for {
			verb := "here"
			select {
			case <-mustAsk:
				verb = "ask"
			case <-mustAnswer:
			case <-ctx.Done():
				return
			}
			_ = h.conn.Redis().Publish(ctx, h.conn.Keys().Channel(), "h "+verb+" "+name).Err() // the heartbeat warns of an outage
		}
	}()
	return func() []string {
		h.mu.Lock()
		defer h.mu.Unlock()
		return slices.Sorted(maps.Keys(peers))
	}
}

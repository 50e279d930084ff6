package httpapi

import (
	"context"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"parley/api"
)

const (
	// workerHeader has name, client and running, encoded as a query. Its prefix is not Parley-, which the fields of a message have.
	workerHeader = "X-Parley-Worker"

	maxWorkerText = 100 // bytes of a name or a client
	idleWorkerTTL = time.Minute
	busyWorkerTTL = 3 * time.Minute // a worker without room does not poll, and may only renew its locks
)

// worker is the sender of a request.
type worker struct {
	call         *call
	name, client string // no name: the request is not a worker's
	running      int    // negative: unknown
}

// worker identifies the caller. Older clients send no header, so they are known only by how they poll.
func (c *call) worker(pollsLikeWorker bool) worker {
	w := worker{call: c, running: -1}
	if said, _ := url.ParseQuery(c.r.Header.Get(workerHeader)); said.Get("name") != "" {
		w.name, w.client = said.Get("name"), said.Get("client")
		if running, err := strconv.ParseUint(said.Get("running"), 10, 24); err == nil {
			w.running = int(running)
		}
	} else if pollsLikeWorker {
		address, _, _ := net.SplitHostPort(c.r.RemoteAddr)
		w.name, w.client = c.principal.Name+"@"+address, c.r.UserAgent()
	}
	w.name, w.client = workerText(w.name), workerText(w.client)
	return w
}

func workerText(s string) string { return strings.ToValidUTF8(s[:min(len(s), maxWorkerText)], "") }

// waits lists the worker during a long poll. Without a wait, polled is soon enough, and knows that the queue exists.
func (w worker) waits(wait time.Duration) {
	if wait > 0 {
		w.note(true, wait)
	}
}

// polled records a poll that has ended with so many items.
func (w worker) polled(items int, err error) {
	// After an empty long poll, the count that it began with is older than those of the settlements since.
	if err != nil || items == 0 && w.running > 0 {
		return
	}
	if w.running >= 0 {
		w.running += items
	}
	w.note(true, 0)
}

func (w worker) note(polled bool, wait time.Duration) {
	ttl := idleWorkerTTL
	if w.running > 0 {
		ttl = busyWorkerTTL
	}
	if w.name != "" {
		w.call.h.client.Broker().NoteWorker(w.call.entity(), w.name, w.client, w.running, polled, ttl+wait)
	}
}

func (h *Handler) listWorkers(ctx context.Context, _ *call, in *pageInput) (page[api.Worker], error) {
	workers, err := h.admin.Workers(ctx)
	if err != nil {
		return page[api.Worker]{}, err
	}
	return pageOf(in.Page, workers, func(w *api.Worker) string { return w.Name })
}

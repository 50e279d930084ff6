package httpapi

import (
	"context"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/model/workernote"
)

const (
	// workerHeader has name, client and running, encoded as a query. Its prefix is not Parley-, which the fields of a message have.
	workerHeader = "X-Parley-Worker"

	maxWorkerText = 100 // bytes of a name or a client
	// workerGrace is how late a worker's request may be. It covers the second until a host writes its notes.
	workerGrace = 5 * time.Second
)

// worker is the sender of a request.
type worker struct {
	call         *call
	name, client string // no name: the request is not a worker's
	running      int    // negative: unknown
	hasWaited    bool
	process      string // empty unless it polls as a worker and has sent its name, since many processes may share an address
}

// worker identifies the caller. One that uses no client library sends no header, and is known only by how it polls.
func (c *call) worker(pollsLikeWorker bool) worker {
	w := worker{call: c, running: -1}
	if said, _ := url.ParseQuery(c.r.Header.Get(workerHeader)); said.Get("name") != "" {
		w.name, w.client = said.Get("name"), said.Get("client")
		if pollsLikeWorker {
			w.process = c.principal.Name + "/" + workerText(w.name) // so that no other token can hold up its suspects
		}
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

// acting returns a context in which locks and attempts get the name under which the worker is listed, beside its token, which vouches for it.
func (w worker) acting(ctx context.Context) context.Context {
	if w.name == "" {
		return ctx
	}
	return broker.WithActor(ctx, w.name+" ("+broker.Actor(ctx)+")")
}

// waits lists the worker during a long poll. Without a wait, polled is soon enough, and knows that the queue exists.
func (w *worker) waits(ctx context.Context, wait time.Duration) {
	if w.hasWaited = wait > 0; w.hasWaited {
		w.note(ctx, workernote.Note{IsPoll: true, Wait: wait + workerGrace})
	}
}

// polled records a poll that has ended with so many items.
func (w worker) polled(ctx context.Context, items int, err error) {
	hasHungUp := ctx.Err() != nil
	switch {
	case hasHungUp && w.running < 0: // a worker without the header does not say that it leaves
		w.note(ctx, workernote.Note{HasLeft: true})
	case hasHungUp: // the count that the poll began with is older than those of the settlements since
		w.note(context.WithoutCancel(ctx), workernote.Note{IsPoll: true, IsRunningStale: true})
	case w.hasWaited && items == 0: // this is no sign of life
	case err == nil:
		if w.running >= 0 {
			w.running += items
		}
		w.note(ctx, workernote.Note{IsPoll: true})
	}
}

func (w worker) note(ctx context.Context, note workernote.Note) {
	if w.name == "" {
		return
	}
	b := inclient.Store(w.call.h.client)
	note.Queue, note.Name, note.Client, note.Running, note.Silence = w.call.entity(), w.name, w.client, w.running, workerGrace
	if w.running != 0 && !note.HasLeft { // a lock is renewed by half of its duration, also while a handler blocks Node's event loop
		if q, err := b.QueueSettings(ctx, broker.ParsePath(note.Queue).Entity); err == nil {
			note.Silence += q.LockDuration / 2
		}
	}
	b.NoteWorker(note)
}

type workerRemoved struct {
	Name string `json:"worker"`
}

func (h *Handler) removeWorker(ctx context.Context, c *call, _ *none) (workerRemoved, error) {
	w := c.worker(true)
	w.note(ctx, workernote.Note{HasLeft: true})
	return workerRemoved{w.name}, nil
}

func (h *Handler) listWorkers(ctx context.Context, _ *call, in *pageInput) (page[api.Worker], error) {
	workers, err := h.admin.Workers(ctx)
	if err != nil {
		return page[api.Worker]{}, err
	}
	return pageOf(in.Page, workers, func(w *api.Worker) string { return w.Name })
}

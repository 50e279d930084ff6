package native

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"time"

	"parley/broker"
	"parley/host"
)

// worker is a goroutine that calls the handler, so that the host outlives a handler that hangs or calls runtime.Goexit. Workers are reused, because
// growing a new stack for each attempt costs a fifth of the CPU time of a typical JSON handler.
type worker struct {
	attempts chan *attempt // closed to end the goroutine
	results  chan error    // capacity 1
}

// workerPool holds the idle workers of a Runner.
type workerPool struct {
	mu   sync.Mutex // guards idle
	idle []*worker
}

func (p *workerPool) take(h Handler) *worker {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.idle); n > 0 {
		w := p.idle[n-1]
		p.idle = p.idle[:n-1]
		return w
	}
	w := &worker{make(chan *attempt, 1), make(chan error, 1)}
	go w.run(h)
	return w
}

func (p *workerPool) put(w *worker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, w)
}

func (p *workerPool) shrink(keep int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	keep = min(keep, len(p.idle))
	for _, w := range p.idle[keep:] {
		close(w.attempts)
	}
	p.idle = p.idle[:keep]
}

// run sends one result for each attempt. A *crash is its last.
func (w *worker) run(h Handler) {
	crashed := true
	defer func() {
		if value := recover(); value != nil {
			w.results <- &crash{fmt.Sprintf("panic: %v", value), string(debug.Stack())}
		} else if crashed {
			w.results <- &crash{text: "the handler called runtime.Goexit"}
		}
	}()
	for a := range w.attempts {
		w.results <- handleAll(h, a)
	}
	crashed = false
}

func handleAll(h Handler, a *attempt) error {
	if f, takesAll := h.(BatchFunc); takesAll {
		batch := make([]*Message, len(a.messages))
		for i := range batch {
			batch[i] = &a.messages[i]
		}
		if err := f(a.ctx, batch); err != nil {
			return classify(err)
		}
		return nil
	}
	for i := range a.messages {
		if err := h.Handle(a.ctx, &a.messages[i]); err != nil {
			return classify(err) // classify on the worker, because the methods of the handler's error can panic too
		}
	}
	return nil
}

// errAbandoned stands for the result of a handler that did not return in time.
var errAbandoned = errors.New("the handler ignored its context and is still running")

// await returns the result of a, or errAbandoned.
func (w *worker) await(a *attempt) error {
	select {
	case err := <-w.results:
		return err
	case <-a.ctx.Done():
	}
	if errors.Is(context.Cause(a.ctx), broker.ErrJobCancelled) { // the job's id stays taken until the handler returns or its time is up
		running, stop := host.WithoutJobCancel(a.ctx)
		defer stop()
		deadline, _ := a.ctx.Deadline()
		select {
		case err := <-w.results:
			return err
		case <-running.Done():
		case <-time.After(time.Until(deadline)):
		}
	}
	select {
	case err := <-w.results:
		return err
	case <-time.After(gracePeriod):
		return errAbandoned
	}
}

package send

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/effect"
	"parley/broker/redisbroker/internal/record"
)

// works serializes one client's units of work on one queue from outside a handler. As with sends, an unanswered one is retried
// unchanged before any newer one.
type works struct {
	turn   chan struct{} // semaphore held during a call
	number int64         // of the next call; only the holder of turn uses it
	open   *workCall     // the call that is still unanswered
	mu     sync.Mutex    // guards said, and left of each call
	said   map[string]*workCall
}

// workCall is one call of the script apply_effects.
type workCall struct {
	args   []any
	ids    []string
	holder string
	key    string // equal for a retry; "" if an identical call is a new one
	done   chan struct{}
	v      any
	err    error
	left   bool // its caller was told that the outcome is unknown
	maybe  bool
	unconfirmed
}

func newWorks() *works { return &works{turn: make(chan struct{}, 1), said: map[string]*workCall{}} }

// Work calls the script apply_effects; a lost reply is repeated with the same counter and answers the same. A call with the repeatKey of one whose
// outcome was unknown gets that outcome; "" matches none.
func (s *sender) Work(ctx context.Context, c *effect.List, repeatKey string) (any, error) {
	select {
	case s.works.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, fmt.Errorf("queue %q: nothing was done: %w", s.queue, ctx.Err())
	}
	call := &workCall{args: append([]any{c.Neffects}, c.Effects...), ids: c.Ids, holder: c.Holder, key: repeatKey, done: make(chan struct{})}
	s.senders.sends.Go(func() {
		defer func() { <-s.works.turn }()
		s.doWork(call)
	})
	select {
	case <-call.done:
		return call.v, call.err
	case <-ctx.Done():
	}
	s.works.mu.Lock()
	defer s.works.mu.Unlock()
	select {
	case <-call.done:
		return call.v, call.err
	default:
		call.left = true
		return nil, s.unknown(call.ids, ctx.Err())
	}
}

// doWork resolves the previous unanswered call, and then makes call. If an identical call's outcome was unknown to its
// caller, it returns that outcome instead.
func (s *sender) doWork(call *workCall) {
	w := s.works
	if w.open != nil {
		v, err := s.callWork(w.open)
		if errors.Is(err, conn.ErrNoAnswer) {
			w.end(call, nil, broker.ErrUnreachable.With("queue %q: nothing was done, since an earlier call has no answer yet", s.queue))
			return
		}
		w.end(w.open, v, err)
		w.open = nil
	}
	w.mu.Lock()
	told := w.said[call.key]
	delete(w.said, call.key)
	w.mu.Unlock()
	if told != nil {
		w.end(call, told.v, told.err)
		return
	}
	w.number++
	flags := s.senders.conn.Direct()
	if call.holder != "" {
		flags += "@" + call.holder
	}
	call.args = append([]any{s.senders.conn.Now(), flags, record.Escape(string(s.senders.conn.Keys())), s.senders.conn.Producer() + "/w", w.number}, call.args...)
	v, err := s.callWork(call)
	if !errors.Is(err, conn.ErrNoAnswer) {
		w.end(call, v, err)
		return
	}
	w.open = call
	w.mu.Lock()
	defer w.mu.Unlock()
	if !call.left {
		call.left, call.err = true, s.unknown(call.ids, err)
		close(call.done)
	}
}

// end records a call's result. If its caller got an unknown outcome, the result is kept for a retry.
func (w *works) end(call *workCall, v any, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if call.left {
		if call.key != "" {
			w.said[call.key] = &workCall{v: v, err: err}
		}
		return
	}
	call.v, call.err = v, err
	close(call.done)
}

func (s *sender) callWork(call *workCall) (any, error) {
	ctx, cancel := context.WithTimeout(s.senders.conn.Life(), sendTimeout)
	defer cancel()
	sctx, sure := s.senders.replicas.Accepting(ctx, s.queue)
	v, err := s.senders.conn.Known(conn.OnUnconfirmed(sctx, call.noteUnconfirmed), &call.maybe, "apply_effects", s.key, call.args)
	a := conn.ToStrings(v)
	switch isAccepted := len(a) > 0 && a[0] == "OK"; {
	case isAccepted && !sure.Met():
		return nil, sure.Missing(s.queue)
	case isAccepted || !call.mayBeLost || errors.Is(err, conn.ErrNoAnswer):
		return v, err
	case len(a) > 1:
		err = effect.EffectError(a[1])
	case err == nil:
		err = broker.ErrUnknownEntity
	}
	return nil, s.lostInFailover(call.ids, err)
}

package admin

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// cached is a value read from Redis that concurrent requests share. At most one read is under way. The zero value is empty.
type cached[T any] struct {
	current atomic.Pointer[reading[T]]

	once       sync.Once
	refreshing chan struct{} // has room while nobody reads
}

// reading is a value and the time at which reading it began.
type reading[T any] struct {
	value T
	began time.Time
}

// get returns a value whose read began after since. If there is none, it calls read with the previous value.
func (c *cached[T]) get(ctx context.Context, since time.Time, read func(context.Context, T) (T, error)) (*reading[T], error) {
	if r := c.current.Load(); r != nil && r.began.After(since) {
		return r, nil
	}
	c.once.Do(func() { c.refreshing = make(chan struct{}, 1) })
	select {
	case c.refreshing <- struct{}{}:
		defer func() { <-c.refreshing }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	next := &reading[T]{began: time.Now()}
	if r := c.current.Load(); r != nil {
		if r.began.After(since) {
			return r, nil
		}
		next.value = r.value
	}
	var err error
	if next.value, err = read(ctx, next.value); err != nil {
		return nil, err
	}
	c.current.Store(next)
	return next, nil
}

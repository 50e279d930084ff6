package contenders

import (
	"context"
	"encoding/binary"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"parley/bench/measure"
)

// TestEndToEndRuns leaves out BullMQ, which is downloaded from the network.
func TestEndToEndRuns(t *testing.T) {
	server, guests := startServer(t), &Guests{}
	t.Cleanup(func() { _ = guests.Close() })
	for _, work := range EndToEnd(2550, guests, nil, installedNATS(t)) {
		if strings.HasPrefix(work.Name, BullMQDrain) {
			continue
		}
		t.Run(work.Name, func(t *testing.T) {
			if result, err := measure.Run(t.Context(), server, work, time.Minute); err != nil || result.Value <= 0 {
				t.Errorf("result %+v, error %v", result, err)
			}
		})
	}
}

// slowQueue processes one message per millisecond, and records its longest backlog.
type slowQueue struct {
	times map[uint64]int // deliveries of the messages that do not get exactly one
	stuck error          // returned by emptied
	done  func([]byte)

	mu                     sync.Mutex
	sent, waiting, longest int
}

func (q *slowQueue) start(_ context.Context, done func([]byte)) error {
	q.done = done
	return nil
}

func (q *slowQueue) sendAll(_ context.Context, bodies [][]byte) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, body := range bodies {
		q.sent++
		q.waiting++
		time.AfterFunc(time.Duration(q.waiting)*time.Millisecond, func() { q.process(body) })
	}
	q.longest = max(q.longest, q.waiting)
	return nil
}

func (q *slowQueue) process(body []byte) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting--
	times, faulty := q.times[binary.BigEndian.Uint64(body)]
	if !faulty {
		times = 1
	}
	for range times {
		q.done(body)
	}
}

func (q *slowQueue) emptied(context.Context, int) error { return q.stuck }

func (q *slowQueue) Close() error { return nil }

// runLoop measures 205 messages after a warm-up of 20, on a fake clock.
func runLoop(t *testing.T, q *slowQueue) (err error) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		loop := &closedLoop{endToEndQueue: q, load: load{producers: 4, batch: 10, backlog: 50}}
		if err = loop.Prepare(ctx, 205); err == nil {
			err = loop.Run(ctx)
		}
		if err == nil {
			err = loop.Verify(ctx)
		}
	})
	return err
}

func TestClosedLoopBoundsTheBacklog(t *testing.T) {
	q := &slowQueue{}
	if err := runLoop(t, q); err != nil {
		t.Fatal(err)
	}
	if q.sent != 225 || q.waiting != 0 || q.longest != 50 {
		t.Errorf("%d sent, %d left, longest backlog %d; want 225, 0 and 50", q.sent, q.waiting, q.longest)
	}
}

func TestClosedLoopFailsOnAFaultyQueue(t *testing.T) {
	for want, q := range map[string]*slowQueue{
		"message 70 was processed 0 times": {times: map[uint64]int{70: 0, 71: 2}},
		"message 71 was processed 2 times": {times: map[uint64]int{71: 2}},
		"an ack is missing":                {stuck: errors.New("an ack is missing")},
	} {
		if err := runLoop(t, q); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}

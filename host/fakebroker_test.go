package host

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// fakeBroker is a broker in memory for what Redis cannot do in a test: fail a chosen call, lose a wake-up, and let an hour pass in no time. It
// checks on every call that the host keeps its part of the reader protocol, and collects what was broken in faults. Everything else is
// tested on brokers that run (onEachBroker).
type fakeBroker struct {
	Store // nil: it has no jobs

	mu       sync.Mutex // guards everything below
	queues   map[string]*fakeQueue
	hosts    []func(string)
	names    int
	units    uint64
	calls    map[string]int
	faults   []string
	fail     func(op, queue string) error // before the call has any effect
	rtt      time.Duration                // each call takes this long
	dead     []model.DeadAttempt
	promoted []string // queues that the next pass of housekeeping names as ready
	keepNext time.Time
	deaf     bool // wake-ups are lost
}

type fakeQueue struct {
	name    string
	ready   []*fakeMessage // by sequence number
	seq     int64
	groups  map[string]string // group → holder
	readers map[string]*fakeReader
	off     bool
	asleep  bool
	gone    bool // unknown to the broker
	done    []int64
}

type fakeMessage struct {
	msg       broker.Message
	group     string
	uncertain bool
}

func newFakeBroker(queues ...string) *fakeBroker {
	b := &fakeBroker{queues: make(map[string]*fakeQueue), calls: make(map[string]int)}
	for _, q := range queues {
		b.queues[q] = &fakeQueue{name: q, groups: make(map[string]string), readers: make(map[string]*fakeReader)}
	}
	return b
}

func (b *fakeBroker) fault(format string, args ...any) {
	b.faults = append(b.faults, fmt.Sprintf(format, args...))
}

// send adds n messages of group to queue; "" : plain.
func (b *fakeBroker) send(queue, group string, n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	q := b.queues[queue]
	for range n {
		q.seq++
		q.ready = append(q.ready, &fakeMessage{
			group: group,
			msg:   broker.Message{SequenceNumber: q.seq, MessageID: fmt.Sprintf("%s-%d", queue, q.seq), Body: []byte("body")},
		})
	}
	b.wakeLocked(q)
}

func (b *fakeBroker) wakeLocked(q *fakeQueue) {
	if !q.asleep {
		return
	}
	q.asleep = false
	if b.deaf {
		return
	}
	for _, w := range b.hosts {
		w(q.name)
	}
}

func (b *fakeBroker) count(op string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.calls[op]
}

func (b *fakeBroker) allCalls() (n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range b.calls {
		n += c
	}
	return n
}

func (b *fakeBroker) done(queue string) []int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.queues[queue].done)
}

// begin is the head of every call.
func (b *fakeBroker) begin(op, queue string) error {
	if b.rtt > 0 {
		time.Sleep(b.rtt)
	}
	b.mu.Lock()
	b.calls[op]++
	if b.fail != nil {
		if err := b.fail(op, queue); err != nil {
			b.mu.Unlock()
			return err
		}
	}
	return nil
}

func (b *fakeBroker) OpenReader(_ context.Context, queue string, opt model.ReaderOptions) (model.Reader, error) {
	if err := b.begin("open", queue); err != nil {
		return nil, err
	}
	defer b.mu.Unlock()
	q := b.queues[queue]
	if q == nil || q.gone {
		return nil, broker.ErrUnknownEntity.With("queue %s", queue)
	}
	if q.off {
		return nil, broker.ErrQueueDisabled.With("queue %s", queue)
	}
	taken := 0
	for _, r := range q.readers {
		taken += r.slots
	}
	slots := min(opt.Slots, opt.Limit-taken)
	if slots < 1 {
		return nil, nil
	}
	b.names++
	r := &fakeReader{
		b: b, q: q, name: fmt.Sprintf("%s:%d", opt.HostName, b.names), slots: slots,
		lease: opt.Lease, until: time.Now().Add(opt.Lease), held: make(map[uint64]*fakeUnit),
	}
	q.readers[r.name] = r
	return r, nil
}

func (b *fakeBroker) NewHandle(string) (string, error) { return "", errors.New("not used here") }

func (b *fakeBroker) CheckEffect(context.Context, *model.Unit, *model.Effect) error { return nil }

func (b *fakeBroker) Wakes(ctx context.Context, wake func(string)) error {
	if err := b.begin("wakes", ""); err != nil {
		return err
	}
	b.hosts = append(b.hosts, wake)
	i := len(b.hosts) - 1
	b.mu.Unlock()
	<-ctx.Done()
	b.mu.Lock()
	b.hosts[i] = func(string) {}
	b.mu.Unlock()
	return ctx.Err()
}

// Maintain reaps the readers whose lease has ended.
func (b *fakeBroker) Maintain(context.Context) (model.MaintenanceReport, error) {
	if err := b.begin("keep", ""); err != nil {
		return model.MaintenanceReport{}, err
	}
	defer b.mu.Unlock()
	rep := model.MaintenanceReport{Next: b.keepNext, DeadReaders: b.dead, Ready: b.promoted}
	b.dead, b.promoted = nil, nil
	for _, q := range b.queues {
		for _, r := range q.readers {
			if time.Now().Before(r.until) {
				continue
			}
			for _, u := range r.held {
				u.m.msg.DeliveryCount++
				rep.DeadReaders = append(rep.DeadReaders, model.DeadAttempt{Queue: q.name, Reader: r.name, Message: u.m.msg})
			}
			r.giveBack()
			delete(q.readers, r.name)
		}
	}
	return rep, nil
}

func (b *fakeBroker) Sweep(_ context.Context, queues []string) (found []string, err error) {
	if err := b.begin("sweep", ""); err != nil {
		return nil, err
	}
	defer b.mu.Unlock()
	for _, name := range queues {
		q := b.queues[name]
		switch {
		case q == nil || q.gone:
			err = broker.ErrUnknownEntity.With("queue %s", name)
		case q.off:
		case len(q.ready) > 0:
			found = append(found, name)
		default:
			q.asleep = true
		}
	}
	return found, err
}

func (b *fakeBroker) Namespace() string { return "" }

func (b *fakeBroker) Ping(context.Context) error { return nil }

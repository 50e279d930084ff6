package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
)

// The first letter of a job's id says how the load uses it.
const (
	usedOnce  = 'o'
	repeated  = 'r' // few ids, which all clients start, debounce and cancel
	debounced = 'd' // one client updates it several times, and nobody cancels it
)

// jobLoad is the clients of a job queue, and what they were told.
type jobLoad struct {
	b     *redisbroker.Broker
	ctx   context.Context
	abort context.CancelFunc
	lossy bool

	stopped          atomic.Bool
	clients, waiters sync.WaitGroup

	serial, waiting, completed, duplicates, runningCancels, retries atomic.Int64

	mu         sync.Mutex            // guards the fields below
	ended      map[string]broker.Job // by uid, as its waiters saw it
	cancelled  map[string]bool       // uids whose cancel was accepted
	lastUpdate map[string]int64      // the latest accepted serial of each id that is not repeated
	problems   []string
}

func startJobLoad(ctx context.Context, b *redisbroker.Broker, lossy bool) *jobLoad {
	l := &jobLoad{b: b, lossy: lossy, ended: map[string]broker.Job{}, cancelled: map[string]bool{}, lastUpdate: map[string]int64{}}
	l.ctx, l.abort = context.WithCancel(ctx)
	for _, client := range []func(){l.startOnce, l.startOnce, l.startRepeated, l.startRepeated, l.update, l.update} {
		l.clients.Go(func() {
			for !l.stopped.Load() && l.ctx.Err() == nil {
				client()
			}
		})
	}
	return l
}

func (l *jobLoad) problem(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.problems = append(l.problems, fmt.Sprintf(format, args...))
}

func (l *jobLoad) sleep(most time.Duration) {
	select {
	case <-time.After(rand.N(most)):
	case <-l.ctx.Done():
	}
}

// insist repeats a call through an outage, and reports whether it succeeded. Any error but the expected ones is a problem.
func (l *jobLoad) insist(what string, call func() error, expected ...error) bool {
	if l.lossy {
		expected = append(expected, broker.ErrUnknownJob)
	}
	err := call()
	for ; l.ctx.Err() == nil && (errors.Is(err, broker.ErrUnreachable) || errors.Is(err, broker.ErrUnknownStored)); err = call() {
		l.sleep(100 * time.Millisecond)
	}
	for _, tolerated := range expected {
		if errors.Is(err, tolerated) {
			return false
		}
	}
	if err != nil && l.ctx.Err() == nil {
		l.problem("%s: %v", what, err)
	}
	return err == nil
}

func (l *jobLoad) startOnce() {
	l.start(broker.Outgoing{MessageID: fmt.Sprintf("%c%d", usedOnce, l.serial.Add(1)), Delay: sometimes(300 * time.Millisecond)})
	l.sleep(80 * time.Millisecond)
}

func (l *jobLoad) startRepeated() {
	l.start(broker.Outgoing{MessageID: fmt.Sprintf("%c%d", repeated, rand.IntN(12)), Debounce: sometimes(100 * time.Millisecond)})
	l.sleep(60 * time.Millisecond)
}

func (l *jobLoad) update() {
	id := fmt.Sprintf("%c%d", debounced, l.serial.Add(1))
	for range 1 + rand.IntN(5) {
		l.start(broker.Outgoing{MessageID: id, Debounce: 30 * time.Millisecond})
		l.sleep(150 * time.Millisecond)
	}
}

func sometimes(d time.Duration) time.Duration {
	if rand.IntN(4) == 0 {
		return d
	}
	return 0
}

func (l *jobLoad) start(m broker.Outgoing) {
	serial := l.serial.Add(1)
	m.Body = fmt.Appendf(nil, "%d %d %d", serial, []int{0, 5, 30, 400}[rand.IntN(4)], []int{0, 0, 60}[rand.IntN(3)])
	var sent broker.SendResult
	var job broker.Job
	if !l.insist("start "+m.MessageID, func() (err error) {
		sent, err = l.b.SendWith(l.ctx, "in", broker.SendOptions{IdempotencyKey: fmt.Sprint(serial)}, m)
		return err
	}) {
		return
	}
	if m.MessageID[0] != repeated {
		l.mu.Lock()
		l.lastUpdate[m.MessageID] = serial
		l.mu.Unlock()
	}
	if sent.Receipts[0].Duplicate {
		if l.duplicates.Add(1); m.MessageID[0] != repeated {
			l.problem("the start of %s was dropped as a duplicate", m.MessageID)
		}
		return
	}
	if !l.insist("find "+m.MessageID, func() (err error) {
		job, err = l.b.StartedJob(l.ctx, "in", sent.Receipts[0])
		return err
	}) {
		return
	}
	l.waiting.Add(1)
	l.waiters.Go(func() {
		if l.await(job); l.ctx.Err() == nil {
			l.waiting.Add(-1)
		}
	})
	if job.ID[0] != debounced && rand.IntN(3) == 0 {
		l.waiters.Go(func() { l.interfere(job) })
	}
}

// watch returns the job when it is done or until holds.
func (l *jobLoad) watch(job broker.Job, until func(broker.Job) bool) (last broker.Job, ok bool) {
	ok = l.insist("await "+job.UID, func() error {
		began := false
		err := l.b.WatchJob(l.ctx, "in", job.ID, job.UID, func(seen broker.Job) bool {
			last, began = seen, true
			return !until(seen)
		})
		if began && errors.Is(err, broker.ErrUnreachable) {
			l.problem("the waiter of %s did not outlast an outage: %v", job.UID, err)
		}
		return err
	})
	return last, ok
}

// await follows a job to its final state, and deals with its dead letters on the way.
func (l *jobLoad) await(job broker.Job) {
	for {
		last, ok := l.watch(job, func(broker.Job) bool { return false })
		switch choice := rand.IntN(4); {
		case !ok:
			return
		case !last.DeadLettered:
			l.sawEnd(last)
			return
		case last.Cancelling:
			l.sleep(200 * time.Millisecond)
		case choice == 0 && job.ID[0] != debounced:
			l.cancel(job)
		case choice == 1 && job.ID[0] != debounced:
			l.insist("delete the dead letter of "+job.UID, func() error {
				return l.b.DeleteMessage(l.ctx, broker.FormatDeadLetterPath("in"), last.SequenceNumber)
			}, broker.ErrUnknownMessage, broker.ErrResubmitted)
		default:
			l.retry(job)
		}
	}
}

func (l *jobLoad) sawEnd(job broker.Job) {
	if job.Status == broker.JobCompleted {
		l.completed.Add(1)
	}
	l.mu.Lock()
	earlier, seen := l.ended[job.UID]
	l.ended[job.UID] = job
	l.mu.Unlock()
	if seen && earlier.Status != job.Status && !l.lossy {
		l.problem("job %s ended as %s and as %s", job.UID, earlier.Status, job.Status)
	}
}

// interfere cancels or retries a job, at a random moment or as soon as it runs.
func (l *jobLoad) interfere(job broker.Job) {
	if rand.IntN(2) == 0 {
		l.watch(job, func(seen broker.Job) bool { return seen.Status == broker.JobRunning })
		l.sleep(30 * time.Millisecond)
	} else {
		l.sleep(2 * time.Second)
	}
	if rand.IntN(4) == 0 {
		l.retry(job)
	} else {
		l.cancel(job)
	}
}

func (l *jobLoad) retry(job broker.Job) {
	if l.insist("retry "+job.UID, func() error {
		_, err := l.b.RetryJob(l.ctx, "in", job.ID, job.UID)
		return err
	}, broker.ErrJobStatus) {
		l.retries.Add(1)
	}
}

func (l *jobLoad) cancel(job broker.Job) {
	var after broker.Job
	if !l.insist("cancel "+job.UID, func() (err error) {
		after, err = l.b.CancelJob(l.ctx, "in", job.ID, job.UID)
		return err
	}, broker.ErrJobStatus) {
		return
	}
	switch after.Status {
	case broker.JobRunning:
		l.runningCancels.Add(1)
	case broker.JobCancelled:
		l.sawEnd(after)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cancelled[job.UID] = true
}

// retryUnattended retries dead letters until the load ends. Redis can bring back one whose waiter has left, and a debounced job waits behind it.
func (l *jobLoad) retryUnattended() {
	for ; l.ctx.Err() == nil; l.sleep(time.Second) {
		page, _ := l.b.ListJobs(l.ctx, "in", broker.JobFailed, "", broker.MaxJobPage) // the next round tries again
		for _, job := range page.Jobs {
			if job.DeadLettered {
				_, _ = l.b.RetryJob(l.ctx, "in", job.ID, job.UID)
			}
		}
	}
}

// finish stops the clients and waits for the waiters. It gives up when none has returned for drainLimit.
func (l *jobLoad) finish(v *verdict) {
	l.stopped.Store(true)
	done := make(chan struct{})
	go func() {
		l.clients.Wait()
		l.waiters.Wait()
		close(done)
	}()
	defer l.abort()
	if l.lossy {
		go l.retryUnattended()
	}
	for before := int64(-1); ; {
		waiting := l.waiting.Load()
		if waiting == before {
			l.abort()
			v.note("%d waiters hang", waiting)
		}
		before = waiting
		select {
		case <-done:
			return
		case <-time.After(drainLimit):
		}
	}
}

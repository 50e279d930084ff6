package jobs

import (
	"context"
	"slices"
	"sync"

	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
)

// readsPerCall keeps the packs that job_show loads at once, of a few KiB each, within its budget.
const readsPerCall = record.BudgetEntries / 8

// reader joins concurrent reads of a queue's jobs. While a call is in flight, later reads wait and go out together. So each is answered by a
// call that began after it, and sees the caller's earlier writes.
type reader struct {
	conn *conn.Client

	mu      sync.Mutex
	waiting map[string][]*read // by the queue's meta key, which is present while a call is in flight
}

// read is one caller's request.
type read struct {
	args  []any
	done  chan struct{} // closed once reply and err are set
	reply []string
	err   error
}

// read returns job_show's answer for one job.
func (r *reader) read(ctx context.Context, meta string, args ...any) ([]string, error) {
	own := &read{args: args, done: make(chan struct{})}
	r.mu.Lock()
	_, isBusy := r.waiting[meta]
	if isBusy {
		r.waiting[meta] = append(r.waiting[meta], own)
	} else {
		r.waiting[meta] = nil
	}
	r.mu.Unlock()
	if !isBusy {
		r.call(ctx, meta, []*read{own})
		if reads := r.next(meta); reads != nil {
			go r.serve(meta, reads)
		}
		return own.reply, own.err
	}
	select {
	case <-own.done:
		return own.reply, own.err
	case <-ctx.Done():
		r.mu.Lock()
		defer r.mu.Unlock()
		if i := slices.Index(r.waiting[meta], own); i >= 0 {
			r.waiting[meta] = slices.Delete(r.waiting[meta], i, i+1)
		}
		return nil, ctx.Err()
	}
}

// next takes all reads that wait. If there are none, the next caller makes its own call.
func (r *reader) next(meta string) []*read {
	r.mu.Lock()
	defer r.mu.Unlock()
	reads := r.waiting[meta]
	if len(reads) == 0 {
		delete(r.waiting, meta)
		return nil
	}
	r.waiting[meta] = nil
	return reads
}

// serve uses the connection's context, so that one caller's cancellation fails no other.
func (r *reader) serve(meta string, reads []*read) {
	for ; reads != nil; reads = r.next(meta) {
		for len(reads) > 0 {
			reads = reads[r.call(r.conn.Life(), meta, reads):]
		}
	}
}

// call answers the leading reads, and returns how many. An error answers all.
func (r *reader) call(ctx context.Context, meta string, reads []*read) int {
	args := []any{r.conn.Now()}
	for _, one := range reads[:min(len(reads), readsPerCall)] {
		args = append(args, one.args...)
	}
	reply, err := r.conn.Repeat(ctx, "job_show", meta, args...)
	jobs, _ := reply.([]any)
	if err != nil {
		jobs, err = make([]any, len(reads)), r.conn.Fault("job_show", err)
	}
	for i, job := range jobs {
		reads[i].reply, reads[i].err = conn.ToStrings(job), err
		close(reads[i].done)
	}
	return len(jobs)
}

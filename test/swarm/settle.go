package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/test/swarm/internal/program"
)

// backlog is one reading of all queues.
type backlog struct {
	unfinished int64 // messages, dead letters, rows of the outbox and receipts
	effects    int64
	where      []string
	troubled   []*entity // have dead letters
	off        []*entity // after a poison message
	heldBack   []*entity
}

func (b *backlog) note(count int64, format string, args ...any) {
	if count > 0 {
		b.unfinished += count
		b.where = append(b.where, fmt.Sprintf(format, args...))
	}
}

func (w *world) readBacklog(faultsEnded time.Time) (b backlog, err error) {
	if w.sql != nil && len(w.faults) > 0 { // before the queues, which a receipt may still add to
		reports, err := w.broker.Databases(w.ctx)
		if err != nil {
			return b, err
		}
		if len(reports) == 0 || reports[0].Time.Before(faultsEnded) || reports[0].PendingReceipts > 0 {
			b.note(1, "the database has not reported that all receipts are applied: %+v", reports)
		}
	}
	for _, e := range w.entities {
		info, err := w.broker.Queue(w.ctx, e.name)
		if err != nil {
			return b, err
		}
		n := info.Counts
		waiting := n.Ready + n.Locked + n.Scheduled + n.Retrying + n.Deferred
		if e.is(sink | ledgerQueue) {
			b.effects, waiting = b.effects+waiting, 0
		}
		b.note(waiting+n.Transmission+n.DeadLetter+n.TransferDeadLetter, "%q has %+v", e.name, n)
		if n.DeadLetter+n.TransferDeadLetter > 0 {
			b.troubled = append(b.troubled, e)
		}
		if info.Status == broker.QueueOff {
			b.off = append(b.off, e)
		}
		if len(info.Holds) > 0 {
			b.heldBack = append(b.heldBack, e)
		}
	}
	if w.sql == nil {
		return b, nil
	}
	var rows, outbox int64
	if err := w.sql.QueryRow(w.ctx, "SELECT (SELECT count(*) FROM marks), (SELECT count(*) FROM parley.outbox)").Scan(&rows, &outbox); err != nil {
		return b, err
	}
	b.effects += rows
	b.note(outbox, "the outbox has %d rows", outbox)
	return b, nil
}

// settle waits while there is progress, until all work has ended and the checker agrees. Its only help is what the manual asks of an operator: it
// resubmits the dead letters that the plan explains, enables a queue that a poison message turned off, and raises a max_size in a cycle.
func (w *world) settle() (problems []string) {
	faultsEnded := time.Now()
	progressed, helped := faultsEnded, faultsEnded
	least, most := int64(math.MaxInt64), int64(0)
	for w.sleep(200*time.Millisecond + time.Since(progressed)/10) {
		for _, host := range w.hosts {
			if host.Exited() {
				return []string{"rule 4: a host has exited: " + host.LastLines()}
			}
		}
		if faults := w.reportedFaults(); len(faults) > 0 {
			return faults
		}
		b, err := w.readBacklog(faultsEnded)
		if err == nil && (b.unfinished < least || b.effects > most) {
			least, most, progressed = b.unfinished, max(most, b.effects), time.Now()
		}
		stalled := time.Since(progressed) > w.patience
		if err == nil && (b.unfinished == 0 || stalled) {
			problems, err = w.evaluate(&b)
			if err == nil && len(problems) == 0 {
				return nil
			}
		}
		switch {
		case stalled && err != nil:
			return []string{"rule 4: " + err.Error()}
		case stalled:
			return problems
		case err == nil && time.Since(helped) > 700*time.Millisecond:
			w.help(&b)
			helped = time.Now()
		}
	}
	return nil
}

func (w *world) help(b *backlog) {
	for _, q := range b.off {
		if q.name == program.Lender && w.has["repair"] {
			w.repairLender(q)
			continue
		}
		if w.poisonLimit(q) == 0 {
			w.reportFault(q, "it is OFF, although no message can reach its poison limit")
		}
		_ = w.setStatus(q, broker.QueueActive) // the next round tries again
	}
	w.breakCycle(b.heldBack)
	for _, q := range b.troubled {
		w.handleDeadLetters(q, true)
	}
	for _, c := range w.clients {
		if c.listener != nil {
			w.helpListener(c.listener)
		}
		if c.queue.is(workflowQueue) && len(c.requests) > 0 {
			if j, err := w.broker.Job(w.ctx, c.queue.name, c.name, ""); err == nil && j.Status == broker.JobWaiting {
				w.repeatSignal(c, &j)
			}
		}
	}
	for _, s := range w.scenes {
		if s.help != nil {
			s.help(w)
		}
	}
}

func (w *world) evaluate(b *backlog) (problems []string, err error) {
	found, err := w.collect()
	if err != nil {
		return nil, err
	}
	for queue, jobs := range found.jobs {
		for i := range jobs {
			if j := &jobs[i]; !isFinal(j) {
				problems = append(problems, fmt.Sprintf("rule 4: job %q of %q stays %s; it awaits %q, and its error is %q", j.ID, queue, j.Status, j.WaitsFor, j.Error))
			}
		}
	}
	for _, where := range b.where {
		problems = append(problems, "rule 4: "+where)
	}
	return append(problems, check(w.plan, w.history, found)...), nil
}

// sqlTable is the place of the marks that SQL has stored.
const sqlTable = "the table marks"

// evidence is what the servers have at the end.
type evidence struct {
	marks    map[string][]program.Mark // by sink, in their order
	jobs     map[string][]broker.Job   // by queue
	morgue   map[string]bool           // programs
	attempts []program.Mark            // see attemptLog
	early    map[string]int64          // by queue: signals and cancels that wait for a job
	garbage  []string

	ledger        []program.Booking
	loanBook      []program.LoanEntry
	openEndpoints []broker.Endpoint // of orders and loans
}

func (w *world) collect() (*evidence, error) {
	found := &evidence{marks: map[string][]program.Mark{}, jobs: map[string][]broker.Job{}, morgue: map[string]bool{}, early: map[string]int64{}}
	for _, q := range w.all(sink) {
		err := w.eachMessage(q, func(m *broker.Message) {
			var p program.Program
			if q == w.morgue && json.Unmarshal(m.Body, &p) == nil {
				found.morgue[p.ID] = true
			} else if m.Kind == broker.KindApp {
				found.addMark(q.name, m.Body)
			}
		})
		if err != nil {
			return nil, err
		}
	}
	for _, q := range w.all(anyJobQueue) {
		info, err := w.broker.Queue(w.ctx, q.name)
		if found.early[q.name] = info.Counts.EarlySignals; err != nil {
			return nil, err
		}
		page, err := w.broker.ListJobs(w.ctx, q.name, "", "", model.MaxJobPage)
		for i := 0; err == nil && i < len(page.Jobs); i++ {
			if j := &page.Jobs[i]; j.Status == broker.JobCompleted { // a list has no results
				*j, err = w.broker.Job(w.ctx, q.name, j.ID, j.UID)
			}
		}
		if errors.Is(err, broker.ErrUnknownJob) && q.evicts { // since the list
			return w.collect()
		}
		if found.jobs[q.name] = page.Jobs; err != nil {
			return nil, err
		}
	}
	err := errors.Join(w.collectOrders(found), w.collectLoans(found))
	if err != nil {
		return nil, err
	}
	if found.attempts, err = readAttemptLog(w.t.Dir); err != nil || w.sql == nil {
		return found, err
	}
	var rows []string
	err = w.sql.QueryRow(w.ctx, "SELECT array_agg(mark ORDER BY serial) FROM marks").Scan(&rows)
	for _, row := range rows {
		found.addMark(sqlTable, []byte(row))
	}
	return found, err
}

func (w *world) mustCollect() (found *evidence) {
	w.insist("collect the evidence", func() (err error) {
		found, err = w.collect()
		return err
	})
	return found
}

func (e *evidence) addMark(place string, body []byte) {
	var mark program.Mark
	if json.Unmarshal(body, &mark) != nil || mark.Attempt == "" {
		e.garbage = append(e.garbage, fmt.Sprintf("%q has %.100q", place, body))
		return
	}
	e.marks[place] = append(e.marks[place], mark)
}

func (w *world) eachMessage(q *entity, visit func(*broker.Message)) error {
	for from := int64(0); ; {
		page, err := w.broker.Peek(w.ctx, q.name, from, 1000)
		if err != nil || len(page) == 0 {
			return err
		}
		for i := range page {
			visit(&page[i])
			from = page[i].SequenceNumber + 1
		}
	}
}

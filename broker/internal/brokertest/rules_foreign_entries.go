package brokertest

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// foreignEntryRules test entries that other programs write: every kind, in every stream, between Parley's messages.
var foreignEntryRules = []test{
	{"foreign entries of each kind, read in a turn of plain messages", func(e *env) { writeForeign(e, plainQueue, "s:5", readAll) }},
	{"foreign entries of each kind, read in a turn of dialogs", func(e *env) { writeForeign(e, workQueue, "s:5", readAll) }},
	{"foreign entries of each kind, before anything is sent", foreignFirst},
	{"foreign entries of each kind, found by housekeeping", func(e *env) { writeForeign(e, plainQueue, "s:5", sweepAll) }},
	{"foreign entries of each kind, in the lane of timers", func(e *env) { writeForeign(e, workQueue, "s:sys", sweepAll) }},
	{"foreign entries of each kind, in the dead-letter queue", func(e *env) { writeForeign(e, plainQueue, "d:s:5", sweepAll) }},
	{"foreign entries of each kind, in the transfer dead-letter queue", func(e *env) { writeForeign(e, plainQueue, "t:s:5", sweepAll) }},
	{"foreign entries of each kind, received under a lock token", func(e *env) { writeForeign(e, plainQueue, "s:5", receiveAll) }},
	{"foreign entries whose numbers other messages got", foreignInGaps},
	{"foreign entries near the end of all ids", foreignFarAway},
	{"twenty foreign entries of one millisecond", foreignTogether},
	{"more foreign entries than one script moves", foreignMany},
	{"a purge leaves no mark among foreign entries", foreignPurged},
	{"foreign entries in a stream that lost its group of readers", foreignRebuilt},
	{"foreign entries are not resubmitted", foreignResubmit},
}

// writeForeign writes every kind of foreign entry between valid messages and lets read find them. It asserts that each is
// dead-lettered once, unchanged, and that the valid messages are unaffected.
func writeForeign(e *env, queue, stream string, read func(e *env, queue string) []string) {
	h := e.dialog.begin()
	e.dialog.say(h, "d0")
	target := targetOf(e)
	kinds := foreignEntries(target)
	var want []string
	if queue == workQueue {
		want = append(want, "d0")
	}
	for i, k := range kinds {
		write(e, queue, stream, "*", k.fields...)
		if i%4 == 0 {
			id := fmt.Sprint("m", i)
			e.send(queue, id)
			want = append(want, id)
		}
	}
	got := read(e, queue)
	got = append(got, e.open(queue, 1).drain()...)
	e.equal("handled", got, want)
	wantForeignDead(e, queue, kinds)
	if !e.h.Real && queue == workQueue && stream == "s:5" {
		// Unlike Redis, the embedded store accepts an id below one that was deleted, and its consumer group then skips the entry. A
		// foreign entry that still exists makes the next send move past it.
		write(e, queue, stream, "*", "foreign", "field")
	}
	e.dialog.say(h, "d1")
	e.equal("goes on", e.open(workQueue, 1).drain(), map[bool]string{true: "[d1]", false: "[d0 d1]"}[queue == workQueue])
}

// targetOf is the target's handle of the only conversation.
func targetOf(e *env) string {
	for h := range e.snapshot(workQueue).Conversations {
		return h
	}
	e.t.Fatal("there is no conversation")
	return ""
}

// write adds an entry to a stream of queue as another program would.
func write(e *env, queue, stream, id string, fields ...string) {
	e.t.Helper()
	if err := e.h.Write(queue, stream, id, fields...); err != nil {
		e.t.Fatalf("write %s to %s of %s: %v", id, stream, queue, err)
	}
}

// wantForeignDead expects the dead letters of queue to be those kinds, each once, with a number of its own, and the queue idle.
func wantForeignDead(e *env, queue string, kinds []foreignEntry) {
	e.t.Helper()
	sweep(e, queue)
	found, numbers := map[string]int{}, map[int64]bool{}
	for _, d := range e.dead(queue) {
		found[fmt.Sprintf("%q", d.Dead.Raw)]++
		e.equal("reason", d.Dead.Reason, model.ReasonMalformedEnvelope)
		if numbers[d.SequenceNumber] {
			e.t.Errorf("two dead letters have the number %d", d.SequenceNumber)
		}
		numbers[d.SequenceNumber] = true
	}
	for _, k := range kinds {
		raw := make([][]byte, len(k.fields))
		for i := range raw {
			raw[i] = []byte(k.fields[i])
		}
		key := fmt.Sprintf("%q", raw)
		if found[key]--; found[key] < 0 {
			e.t.Errorf("%s: not in the dead-letter queue as it was written", k.name)
		}
	}
	for key, n := range found {
		if n > 0 {
			e.t.Errorf("%d times too often in the dead-letter queue: %.200s", n, key)
		}
	}
	e.equal("status", e.queue(queue).Status, broker.QueueActive)
	e.equal("counts", e.queue(queue).Counts, broker.Counts{DeadLetter: int64(len(kinds)), Total: int64(len(kinds))})
	e.equal("bytes", e.queue(queue).Bytes, 0)
	e.audit(queue)
}

// sweep sweeps queue until it reports no work.
func sweep(e *env, queue string) {
	e.t.Helper()
	for range 100 {
		work, err := e.h.Broker.Sweep(e.ctx, []string{queue})
		if err != nil {
			e.t.Fatalf("sweep of %s: %v", queue, err)
		}
		if len(work) == 0 {
			return
		}
		if n := e.queue(queue).Counts.Ready; n > 0 {
			return
		}
		w := e.open(queue, 1)
		w.none()
		w.close()
	}
	e.t.Fatalf("there is always work on %s", queue)
}

func readAll(e *env, queue string) []string {
	handled := e.open(queue, 3).drain()
	// Plain messages have no order among concurrent workers.
	slices.SortFunc(handled, func(a, b string) int { return cmp.Or(len(a)-len(b), cmp.Compare(a, b)) })
	return handled
}

// foreignFirst writes foreign entries with numbers that the counter has not reached, and checks that no message gets those numbers.
func foreignFirst(e *env) {
	kinds := foreignEntries("00000001-aaaa-4aaa-8aaa-aaaaaaaaaaaa")
	for i, k := range kinds {
		write(e, plainQueue, "s:5", fmt.Sprintf("%d-0", i+1), k.fields...)
	}
	w := e.open(plainQueue, 2)
	seqs := e.send(plainQueue, "a", "b")
	e.equal("handled", w.drain(), "[a b]")
	if seqs[1] != seqs[0]+1 || seqs[0] <= int64(len(kinds)) {
		e.t.Errorf("the numbers of our own are %v", seqs)
	}
	wantForeignDead(e, plainQueue, kinds)
	e.send(plainQueue, "c")
	e.equal("handled", e.drainAll(plainQueue), "[c]")
}

func sweepAll(e *env, queue string) []string {
	sweep(e, queue)
	peeked, err := e.h.Broker.Peek(e.ctx, queue, 0, 1000)
	if err != nil {
		e.t.Fatalf("peek: %v", err)
	}
	for _, m := range peeked {
		if m.Type != broker.TypeDefault {
			e.t.Errorf("peeked %+v", m)
		}
	}
	return nil
}

func receiveAll(e *env, queue string) []string {
	var order []string
	for {
		list, err := e.h.Broker.Receive(e.ctx, queue, model.ReceiveOptions{Max: 3, Lock: time.Minute})
		if err != nil {
			e.t.Fatalf("receive: %v", err)
		}
		if len(list) == 0 {
			return order
		}
		for _, d := range list {
			order = append(order, unitNames(d.Unit)...)
			if _, err := e.h.Broker.Settle(e.ctx, queue, d.Token, model.Settlement{Verdict: model.VerdictCommit}); err != nil {
				e.t.Fatalf("settle: %v", err)
			}
		}
	}
}

// foreignInGaps checks that a foreign entry stays foreign when the counter passes its number, as happens when scheduled messages,
// timers and other priorities use numbers outside the stream.
func foreignInGaps(e *env) {
	perfect := foreignEntry{"perfect", []string{header(), "x"}}
	e.send(plainQueue, "a")
	write(e, plainQueue, "s:5", "3-0", perfect.fields...)
	later := message("later")
	later.Delay = time.Minute
	for range 5 {
		if _, err := e.h.Broker.Send(e.ctx, plainQueue, later); err != nil {
			e.t.Fatal(err)
		}
	}
	e.send(plainQueue, "b")
	e.equal("handled", e.drainAll(plainQueue), "[a b]")
	write(e, plainQueue, "s:5", "*", perfect.fields...)
	e.advance(2 * time.Minute)
	e.equal("handled", e.drainAll(plainQueue), "[later later later later later]")
	wantForeignDead(e, plainQueue, []foreignEntry{perfect, perfect})

	h := e.dialog.begin()
	e.dialog.say(h, "m0")
	target := targetOf(e)
	next := foreignEntry{"next", []string{header(0, target, 2, "1", 6, ""), "x"}}
	write(e, workQueue, "s:5", "4-0", next.fields...)
	for range 4 { // each timer message uses up a sequence number in the system lane
		if err := e.h.Broker.Timer(e.ctx, target, time.Second, "", "", 0); err != nil {
			e.t.Fatal(err)
		}
		e.advance(2 * time.Second)
		e.equal("handled first", e.open(workQueue, 1).drain()[0], "Timer")
	}
	e.dialog.say(h, "m1")
	e.equal("handled", e.open(workQueue, 1).drain(), "[m1]")
	wantForeignDead(e, workQueue, []foreignEntry{next})
}

// foreignFarAway writes an id so high that it leaves no room for later ones.
func foreignFarAway(e *env) {
	var kinds []foreignEntry
	for i, id := range []string{"9007199254740993-0", "9223372036854775807-5", "18446744073709551615-18446744073709551615"} {
		if !e.h.Real && i > 0 {
			break // the embedded server cannot lower a stream's last id
		}
		k := foreignEntry{id, []string{header(6, fmt.Sprint("far", i)), "x"}}
		if !e.h.Real {
			k.fields[0], id = header(6, "near"), "900719925474-0"
		}
		kinds = append(kinds, k)
		write(e, plainQueue, "s:5", id, k.fields...)
		a, b := fmt.Sprint("a", i), fmt.Sprint("b", i)
		if i == 1 { // this time, a reader sees the foreign entry before anything is sent
			e.open(plainQueue, 1).none()
		}
		e.send(plainQueue, a, b)
		e.equal("handled", e.drainAll(plainQueue), []string{a, b})
	}
	wantForeignDead(e, plainQueue, kinds)
}

// foreignTogether writes entries in one millisecond, whose ids have the same number.
func foreignTogether(e *env) {
	var kinds []foreignEntry
	for i := range 20 {
		k := foreignEntry{fmt.Sprint(i), []string{"n", fmt.Sprint(i)}}
		kinds = append(kinds, k)
		write(e, plainQueue, "s:5", fmt.Sprintf("1796067856507-%d", i), k.fields...)
	}
	e.open(plainQueue, 4).none()
	wantForeignDead(e, plainQueue, kinds)
}

// foreignMany writes more foreign entries than one script call moves, before and after valid messages.
func foreignMany(e *env) {
	var kinds []foreignEntry
	var want []string
	write := func(n int) {
		for range n {
			k := foreignEntry{"many", []string{header(6, fmt.Sprint("f", len(kinds))), "x"}}
			kinds = append(kinds, k)
			write(e, plainQueue, "s:5", "*", k.fields...)
		}
		id := fmt.Sprint("m", len(want))
		want = append(want, id)
		e.send(plainQueue, id)
	}
	write(250)
	write(1)
	write(430)
	got := e.drainAll(plainQueue) // plain messages that came back may be overtaken
	slices.Sort(got)
	e.equal("handled", got, want)
	wantForeignDead(e, plainQueue, kinds)
}

func foreignPurged(e *env) {
	e.send(plainQueue, "a")
	write(e, plainQueue, "s:5", "*", header(), "x")
	write(e, plainQueue, "s:5", "*", "foreign", "field")
	if _, err := e.h.Broker.Purge(e.ctx, plainQueue); err != nil {
		e.t.Fatal(err)
	}
	wantForeignDead(e, plainQueue, nil)
	e.send(plainQueue, "b")
	e.equal("handled", e.drainAll(plainQueue), "[b]")
}

// foreignRebuilt checks that a stream that lost its consumer group is reread from the start without delivering foreign entries.
func foreignRebuilt(e *env) {
	h := e.dialog.begin()
	e.dialog.say(h, "m0")
	target := targetOf(e)
	kinds := []foreignEntry{
		{"a timer", []string{header(0, target, 5, "T", 6, "", 7, broker.TypeDialogTimer), "x"}},
		{"a field", []string{"foreign", "field"}},
		{"a message", []string{header(0, target, 2, "1", 6, ""), "x"}},
	}
	write(e, workQueue, "s:sys", "*", kinds[0].fields...)
	write(e, workQueue, "s:sys", "*", kinds[1].fields...)
	write(e, workQueue, "s:5", "*", kinds[2].fields...)
	e.h.LoseGroup(workQueue)
	if rep, err := e.open(workQueue, 1).turn(model.TurnRequest{Free: []int{0}, Empty: 1}); err != nil || len(rep.Units) > 0 {
		e.t.Fatalf("the turn that finds the loss: %v, %v", names(rep.Units), err)
	}
	e.equal("handled", e.open(workQueue, 1).drain(), "[m0]")
	wantForeignDead(e, workQueue, kinds)
}

func foreignResubmit(e *env) {
	write(e, plainQueue, "s:5", "*", "foo", "bar")
	sweep(e, plainQueue)
	d := e.dead(plainQueue)
	_, err := e.h.Broker.Resubmit(e.ctx, plainQueue, d[0].SequenceNumber)
	e.wantErr("resubmit", err, broker.ErrResubmitMalformed)
	e.equal("exit code", broker.ExitCode(err), broker.ExitConflict)
	wantForeignDead(e, plainQueue, []foreignEntry{{"foo", []string{"foo", "bar"}}})

	// A handler may use the reason MalformedEnvelope too, and its dead letter is still an ordinary message.
	e.send(sinkQueue, "mine")
	w := e.open(sinkQueue, 1)
	u := w.one("mine")
	w.want(model.DeadLettered, model.Settlement{Unit: u, Verdict: model.VerdictDeadLetter, Reason: model.ReasonMalformedEnvelope})
	d = e.dead(sinkQueue)
	if string(d[0].Body) != "mine" || d[0].Dead.Raw != nil {
		e.t.Errorf("a handler's own dead letter: %+v", d[0])
	}
	if _, err := e.h.Broker.Resubmit(e.ctx, sinkQueue, d[0].SequenceNumber); err != nil {
		e.t.Errorf("a handler's own dead letter: %v", err)
	}
	e.equal("handled", e.drainAll(sinkQueue), "[mine]")
}

package redisbroker

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/dialogarchive"
)

func (x *rig) archiveOf(queue string, change func(*broker.QueueSettings)) {
	x.configure(queue, func(q *broker.QueueSettings) {
		q.Retention, q.Archive = true, true
		change(q)
	})
}

func asItIs(*broker.QueueSettings) {}

func (x *rig) transcript(queue, handle string, pageSize int) (all []model.RetainedMessage) {
	x.t.Helper()
	for cursor := ""; ; {
		page, err := x.b.archive.Read(x.t.Context(), nil, queue, handle, cursor, pageSize)
		x.ok(err)
		if all, cursor = append(all, page.Messages...), page.Next; cursor == "" {
			return all
		}
	}
}

func (x *rig) wantOutcomes(q dialogarchive.Query, want string) {
	x.t.Helper()
	var got []string
	q.Limit = 2
	for cursor := ""; ; {
		page, next, err := x.b.archive.List(x.t.Context(), nil, q, cursor)
		x.ok(err)
		for _, c := range page {
			got = append(got, fmt.Sprint(c.Outcome, " ", c.ErrorCode))
		}
		if cursor = next; next == "" {
			break
		}
	}
	if strings.Join(got, ", ") != want {
		x.t.Errorf("%+v lists %q, want %q", q, got, want)
	}
}

func (x *rig) endLater(handle string, e model.Ending) {
	x.t.Helper()
	x.clock.Add(1000)
	x.ok(x.b.End(x.t.Context(), handle, e, 0))
}

func (x *rig) wantEmptyArchive(queue string) {
	x.t.Helper()
	stream := x.b.conn.Keys().Prefix(queue) + "archive"
	keys := x.server().Exists(x.t.Context(), stream+":ends", stream+":order", stream+":spans", stream+":state").Val()
	if rows := x.server().XLen(x.t.Context(), stream).Val(); keys > 0 || rows > 0 {
		x.t.Errorf("%d rows and %d keys of the index are left", rows, keys)
	}
}

func TestTheArchiveShowsWhatWasRetained(t *testing.T) {
	onEach(t, func(t *testing.T, fx *fixture) {
		x := &rig{fx, t}
		x.archiveOf("work", func(q *broker.QueueSettings) { q.Compression, q.ArchiveRetention = model.CompressionZstd, time.Hour })
		near, far := keptConversation(t, x.b)
		_, err := x.b.SendOn(t.Context(), near, broker.Outgoing{Body: bytes.Repeat([]byte("compressed "), 1000)})
		x.ok(err)
		x.advance(time.Second)
		say(t, x.b, far, "sent before the last two are received")
		x.settle("work", x.receive("work", model.ReceiveOptions{Max: 2, Top: 2}), model.Settlement{})
		want, err := x.b.Retained(t.Context(), far)
		x.ok(err)
		endConversation(t, x.b, far, 0)
		for _, pageSize := range []int{1, 4, 100} {
			if got := x.transcript("work", far, pageSize); len(got) != 6 || !reflect.DeepEqual(got, want) {
				t.Errorf("pages of %d have\n%.900v\nwant\n%.900v", pageSize, fmt.Sprint(got), fmt.Sprint(want))
			}
		}
		x.advance(time.Hour - time.Millisecond)
		x.ok(x.b.archive.Run(t.Context()))
		x.wantOutcomes(dialogarchive.Query{Queue: "work"}, "ended 0")
		x.advance(time.Millisecond)
		x.ok(x.b.archive.Run(t.Context()))
		x.wantEmptyArchive("work")
	})
}

func TestTheArchiveSaysHowEachSideEnded(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.archiveOf("from", asItIs)
	x.archiveOf("to", asItIs)
	start := time.UnixMilli(x.clock.Load())
	for _, ending := range []model.Ending{{}, {Code: 7, Text: "\x1b[31munread\x00"}, {Code: 8, Text: "read"}, {Cleanup: true}} {
		e := x.dialog(1)
		if x.endLater(e.Handle, ending); ending.Text == "read" {
			x.drain("to", 1, 10, alwaysCommit)
		}
		x.endLater(e.FarHandle, model.Ending{})
	}
	x.wantOutcomes(dialogarchive.Query{Queue: "from"}, "cleaned_up 0, ended_with_error 8, ended_with_error 7, ended 0")
	x.wantOutcomes(dialogarchive.Query{Queue: "to", Service: "to"}, "ended 0, received_error 8, received_error 7, ended_by_far_side 0")
	x.wantOutcomes(dialogarchive.Query{Queue: "to", Service: "from"}, "")
	x.wantOutcomes(dialogarchive.Query{Queue: "from", Since: start.Add(3 * time.Second), Until: start.Add(5 * time.Second)}, "ended_with_error 7")
}

func TestTheIndexFollowsAnArchiveThatIsTrimmedByHand(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.archiveOf("from", asItIs)
	x.endLater(x.dialog(2).Handle, model.Ending{})
	x.endLater(x.dialog(2).Handle, model.Ending{Cleanup: true})
	for i, want := range []string{"cleaned_up 0, ended 0", "cleaned_up 0", ""} {
		x.ok(x.server().XTrimMaxLen(t.Context(), x.b.conn.Keys().Prefix("from")+"archive", int64(4-2*i)).Err())
		x.ok(x.b.archive.Run(t.Context()))
		x.wantOutcomes(dialogarchive.Query{Queue: "from"}, want)
	}
	x.wantEmptyArchive("from")
}

// countingStore stands in for the database.
type countingStore struct {
	dialogarchive.Store
	keys map[[16]byte]bool
}

func (s countingStore) Save(_ context.Context, _ string, _ []dialogarchive.Conversation, messages []dialogarchive.Message) error {
	for _, m := range messages {
		s.keys[m.Key] = true
	}
	return nil
}

func (s countingStore) Confirm(_ context.Context, _ string, _ []dialogarchive.Conversation, messages []dialogarchive.Message) (bool, error) {
	return !slices.ContainsFunc(messages, func(m dialogarchive.Message) bool { return !s.keys[m.Key] }), nil
}

func (x *rig) wantMoved(queue string, want int) {
	x.t.Helper()
	x.wantCopied(countingStore{keys: map[[16]byte]bool{}}, queue, 0, want)
}

func (x *rig) wantCopied(store countingStore, queue string, horizon time.Duration, want int) {
	x.t.Helper()
	for hasMore := true; hasMore; {
		var err error
		hasMore, err = x.b.archive.MovePage(x.t.Context(), store, new(x.info(queue).QueueSettings), "host", horizon)
		x.ok(err)
	}
	if len(store.keys) != want {
		x.t.Errorf("the database has %d messages, want %d", len(store.keys), want)
	}
}

func TestAnArchiveStaysUntilItsCopyHasLastedAHorizon(t *testing.T) {
	t.Parallel()
	x, store := newRig(t, nil), countingStore{keys: map[[16]byte]bool{}}
	x.archiveOf("from", func(q *broker.QueueSettings) { q.ArchiveDatabase = "shop" })
	moveAfter := func(d time.Duration, inDatabase int, inRedis int64) {
		t.Helper()
		x.clock.Add(d.Milliseconds())
		x.wantCopied(store, "from", time.Hour, inDatabase)
		x.ok(x.b.archive.Run(t.Context()))
		rows := x.server().XLen(t.Context(), x.b.conn.Keys().Prefix("from")+"archive").Val()
		if blocked := x.info("from").Blocked; rows != inRedis || len(blocked) > 0 {
			t.Fatalf("Redis has %d rows, want %d; blocked: %v", rows, inRedis, blocked)
		}
	}
	x.endLater(x.dialog(700).Handle, model.Ending{}) // more than a page
	x.endLater(x.dialog(1).Handle, model.Ending{})
	moveAfter(0, 701, 701)
	clear(store.keys)
	moveAfter(59*time.Minute, 0, 701)
	moveAfter(time.Minute, 701, 701)

	x.clock.Add(time.Minute.Milliseconds())
	inOneMillisecond := slices.Sorted(slices.Values([]string{x.dialog(1).Handle, x.dialog(1).Handle}))
	x.ok(x.b.End(t.Context(), inOneMillisecond[1], model.Ending{}, 0))
	moveAfter(0, 702, 702)
	x.ok(x.b.End(t.Context(), inOneMillisecond[0], model.Ending{}, 0)) // behind the cursor
	moveAfter(time.Hour, 702, 2)
	moveAfter(0, 703, 2)
	moveAfter(time.Hour, 703, 0)
	x.wantEmptyArchive("from")
}

func TestAnArchiveThatNoHostMovesIsReportedAndKept(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.archiveOf("from", func(q *broker.QueueSettings) { q.ArchiveDatabase, q.ArchiveRetention = "shop", time.Hour })
	x.endLater(x.dialog(2).Handle, model.Ending{})
	wantBlocked := func(after time.Duration, want bool) {
		t.Helper()
		x.clock.Add(after.Milliseconds())
		x.ok(x.b.archive.Run(t.Context()))
		if got := x.info("from").Blocked; strings.Contains(fmt.Sprint(got), "database shop") != want {
			t.Errorf("after %v, blocked: %v", after, got)
		}
	}
	x.wantMoved("from", 0)
	wantBlocked(time.Hour, false)
	wantBlocked(time.Minute, true)
	x.wantMoved("from", 2)
	wantBlocked(0, false)
	x.wantEmptyArchive("from")
}

// readAndRemoveArchive has one conversation with n small and some large messages, and many short ones. Without a database they expire.
func readAndRemoveArchive(database string) func(x *rig, n int) func() {
	const large = 12
	return func(x *rig, n int) func() {
		x.archiveOf("from", func(q *broker.QueueSettings) { q.ArchiveDatabase, q.ArchiveRetention = database, time.Second })
		for range n / 10 {
			x.ok(x.b.End(x.t.Context(), x.dialog(1).Handle, model.Ending{}, 0))
		}
		e := x.dialog(n)
		for range large {
			_, err := x.b.SendOn(x.t.Context(), e.Handle, broker.Outgoing{Body: bytes.Repeat([]byte("x"), 800_000)})
			x.ok(err)
		}
		return func() {
			x.endLater(e.Handle, model.Ending{})
			got := x.transcript("from", e.Handle, 1000)
			if len(got) != n+large || !slices.IsSortedFunc(got, func(a, b model.RetainedMessage) int { return int(a.MessageSeq - b.MessageSeq) }) {
				x.t.Errorf("read %d messages, want %d in order", len(got), n+large)
			}
			if x.clock.Add(1000); database != "" {
				x.wantMoved("from", n+large+n/10)
			}
			for range 1 + n/10_000 {
				x.ok(x.b.archive.Run(x.t.Context()))
			}
			x.wantEmptyArchive("from")
		}
	}
}

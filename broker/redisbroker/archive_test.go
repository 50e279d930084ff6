package redisbroker

import (
	"fmt"
	"testing"

	"parley/broker"
	"parley/internal/model"
)

// keptConversation plays a dialog of which work, which retains, has received m0 and not m1, and has sent r0 and r1. It returns both
// handles.
func keptConversation(t *testing.T, b *Broker) (near, far string) {
	t.Helper()
	near = begin(t, b)
	say(t, b, near, "m0")
	e, err := b.Endpoint(t.Context(), near)
	if err != nil {
		t.Fatal(err)
	}
	far = e.FarHandle
	got, err := b.Receive(t.Context(), "work", model.ReceiveOptions{Max: 1, Top: 1, Conversation: far})
	if err != nil || len(got) != 1 {
		t.Fatalf("received %v, %v", got, err)
	}
	if _, err := b.Settle(t.Context(), "work", got[0].Token, model.Settlement{Unit: got[0].Unit}); err != nil {
		t.Fatal(err)
	}
	say(t, b, far, "r0", "r1")
	say(t, b, near, "m1")
	return near, far
}

// archived is the rows of the archive of work, as conversation, text and status.
func archived(t *testing.T, b *Broker) string {
	t.Helper()
	rows, err := b.conn.Redis().XRange(t.Context(), b.conn.Keys().Prefix("work")+"archive", "-", "+").Result()
	if err != nil {
		t.Fatal(err)
	}
	text := ""
	for _, x := range rows {
		text += fmt.Sprintf("%s %s=%s\n", x.Values["conversation_handle"], x.Values["body"], x.Values["status"])
	}
	return text
}

func TestRT_12_END_moves_what_is_kept_to_the_archive(t *testing.T) {
	onEach(t, func(t *testing.T, fx *fixture) {
		retain(t, fx.b, true)
		near, far := keptConversation(t, fx.b)
		_, other := keptConversation(t, fx.b)
		want := ""
		wantArchive := func(what string) {
			t.Helper()
			if got := archived(t, fx.b); got != want {
				t.Fatalf("%s the archive holds\n%swant\n%s", what, got, want)
			}
		}
		endConversation(t, fx.b, near, 0)
		wantArchive("after the far side's END")
		endConversation(t, fx.b, far, 0)
		rows := func(handle string) string { return fmt.Sprintf("%[1]s m0=0\n%[1]s r0=3\n%[1]s r1=3\n", handle) } // m1 was never received
		want = rows(far)
		wantArchive("after END")
		if n := fx.b.conn.Redis().Exists(t.Context(), fx.b.conn.Keys().Prefix("work")+"rt:"+far).Val(); n != 0 {
			t.Error("the rows that were moved are still kept as well")
		}
		if info, err := fx.b.Queue(t.Context(), "work"); err != nil || info.Counts.Retained != 3 {
			t.Fatalf("retained by the other: %d, %v", info.Counts.Retained, err)
		}
		endConversation(t, fx.b, other, 12)
		want += rows(other)
		wantArchive("after END WITH ERROR of the other")
		if info, err := fx.b.Queue(t.Context(), "work"); err != nil || info.Counts.Retained != 0 {
			t.Fatalf("retained after both: %d, %v", info.Counts.Retained, err)
		}
	})
}

func TestRT_12_without_an_archive_END_deletes_what_is_kept(t *testing.T) {
	onEach(t, func(t *testing.T, fx *fixture) {
		retain(t, fx.b, false)
		_, far := keptConversation(t, fx.b)
		endConversation(t, fx.b, far, 0)
		if got := archived(t, fx.b); got != "" {
			t.Errorf("archived:\n%s", got)
		}
		if n := fx.b.conn.Redis().Exists(t.Context(), fx.b.conn.Keys().Prefix("work")+"rt:"+far).Val(); n != 0 {
			t.Error("the rows are still kept")
		}
	})
}

// retain switches the retention of work on, and its archive if asked to.
func retain(t *testing.T, b *Broker, archive bool) {
	t.Helper()
	q := broker.DefaultQueue("work", true)
	q.Retention, q.Archive = true, archive
	applyDefinitions(t, b, broker.Definitions{Queues: []broker.QueueSettings{q}})
}

func endConversation(t *testing.T, b *Broker, handle string, code int) {
	t.Helper()
	e := model.Ending{Code: code}
	if code != 0 {
		e.Text = "it broke"
	}
	if err := b.End(t.Context(), handle, e, 0); err != nil {
		t.Fatal(err)
	}
}

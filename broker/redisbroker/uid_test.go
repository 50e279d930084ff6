package redisbroker

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// takeUID receives the next message of a path, settles it and returns its uid and sequence number.
func (x *rig) takeUID(path string, verdict model.Verdict) (uid string, seq int64) {
	x.t.Helper()
	got := x.receive(path, model.ReceiveOptions{})
	x.settle(path, got, model.Settlement{Verdict: verdict, Reason: "Test"})
	m := &got[0].Unit.Messages[0]
	for name := range m.Properties {
		if strings.Contains(name, "uid") {
			x.t.Errorf("the uid shows as the property %s", name)
		}
	}
	return m.UID(path), m.SequenceNumber
}

func (x *rig) resubmitOne(queue string, seq int64) {
	x.t.Helper()
	_, err := x.b.Resubmit(x.t.Context(), queue, seq)
	x.ok(err)
}

// withoutUIDs makes the scripts store sent messages as earlier releases did.
func withoutUIDs(name, source string) string {
	if name != "append" {
		return source
	}
	return "for i = 7, #ARGV do ARGV[i] = string.gsub(ARGV[i], '&?parley%.uid=.*', '') end " + source
}

func TestUIDSurvivesEveryMove(t *testing.T) {
	for name, patch := range map[string]func(name, source string) string{"stored": nil, "derived": withoutUIDs} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := newRig(t, patch)
			x.send("q", 2, broker.Outgoing{MessageID: "same", Properties: map[string]string{"a": "b"}})
			waiting, err := x.b.Peek(t.Context(), "q", 0, 2)
			x.ok(err)
			first, second := waiting[0].UID("q"), waiting[1].UID("q")
			if stored := waiting[0].StoredUID != ""; first == second || stored != (patch == nil) {
				t.Fatalf("uids %q and %q, stored: %v", first, second, stored)
			}
			want := func(after, path string, verdict model.Verdict, uid string) int64 {
				t.Helper()
				got, seq := x.takeUID(path, verdict)
				if got != uid {
					t.Errorf("after %s the uid is %q, want %q", after, got, uid)
				}
				return seq
			}
			want("the send", "q", model.VerdictRollback, first)
			seq := want("a retry", "q", model.VerdictDeadLetter, first)
			want("dead-lettering", "q/$DeadLetterQueue", model.VerdictRelease, first)
			x.after(time.Second)
			x.resubmitOne("q", seq)
			x.configure("q", func(q *broker.QueueSettings) { q.ForwardTo = "out" })
			x.configure("out", func(q *broker.QueueSettings) { q.ForwardDeadTo = "from" })
			x.after(5 * time.Second)
			want("forwarding", "out", model.VerdictCommit, second)
			want("a resubmit and forwarding", "out", model.VerdictDeadLetter, first)
			x.after(5 * time.Second)
			want("forwarding as a dead letter", "from", model.VerdictCommit, first)
			x.audit()
		})
	}
}

func TestAnEditGivesANewUID(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.send("q", 1, broker.Outgoing{})
	before, seq := x.takeUID("q", model.VerdictDeadLetter)
	_, err := x.b.EditMessage(t.Context(), "q/$DeadLetterQueue", seq, broker.Outgoing{Body: []byte("fixed")})
	x.ok(err)
	if after, _ := x.takeUID("q", model.VerdictCommit); after == before {
		t.Errorf("the edited message kept the uid %q", before)
	}
}

func TestEachCopyOfATopicHasItsOwnUID(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	a, b := broker.DefaultSubscription("t", "a"), broker.DefaultSubscription("t", "b")
	b.Subscription.Rules = []broker.Rule{{Name: "one", SQL: "1=1", Action: "SET n = 1"}, {Name: "two", SQL: "1=1", Action: "SET n = 2"}}
	applyDefinitions(t, x.b, broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultTopic("t"), a, b}})
	x.send("t", 1, broker.Outgoing{})
	var uids []string
	for _, sub := range []string{a.Name, b.Name} {
		copies, err := x.b.Peek(t.Context(), sub, 0, 10)
		x.ok(err)
		for i := range copies {
			uids = append(uids, copies[i].UID(sub))
		}
	}
	slices.Sort(uids)
	if len(slices.Compact(slices.Clone(uids))) != 3 {
		t.Fatalf("want three different uids, got %q", uids)
	}
	_, seq := x.takeUID(a.Name, model.VerdictDeadLetter)
	x.resubmitOne(a.Name, seq)
	a.ForwardTo, b.ForwardTo = "out", "out"
	applyDefinitions(t, x.b, broker.Definitions{Queues: []broker.QueueSettings{a, b}})
	x.after(5 * time.Second)
	var forwarded []string
	for range uids {
		uid, _ := x.takeUID("out", model.VerdictCommit)
		forwarded = append(forwarded, uid)
	}
	if slices.Sort(forwarded); !slices.Equal(forwarded, uids) {
		t.Errorf("after forwarding the uids are %q, want %q", forwarded, uids)
	}
}

func TestMessagesOfHandlersAndTimersStoreAUID(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	e := x.dialog(2)
	x.commitEffects([]model.Effect{{Kind: model.EffectSendTo, Queue: "out"}, {Kind: model.EffectTimer, Conversation: e.Handle, After: time.Second}})
	x.after(5 * time.Second)
	seen := map[string]bool{}
	for _, queue := range []string{"to", "out", "from"} {
		messages, err := x.b.Peek(t.Context(), queue, 0, 10)
		x.ok(err)
		for i := range messages {
			seen[messages[i].StoredUID] = true
		}
	}
	if len(seen) != 4 || seen[""] {
		t.Errorf("want four different stored uids, got %v", seen)
	}
}

// Keys outlive releases: a message retried after an upgrade must get the key that it had before.
func TestIdempotencyKeysNeverChange(t *testing.T) {
	old := broker.Message{SequenceNumber: 42, EnqueuedAt: time.UnixMilli(1772366400000)}
	got := model.IdempotencyKey("shop", old.UID("orders"), "charge")
	if want := "3118e4db-5438-4e7c-99ee-69b32f05a3a5"; got != want {
		t.Errorf("key %s, want %s", got, want)
	}
	if !regexp.MustCompile(`^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`).MatchString(got) {
		t.Errorf("%s is no version 4 UUID", got)
	}
}

package redisbroker

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
	"parley/plugins/examples"
)

// compressible is valid JSON of about 100 KB, more than a message may have of properties.
var compressible = fmt.Appendf(nil, `{"text": %q}`, strings.Repeat("the same words again ", 5000))

func withZstd(q *broker.QueueSettings) { q.Compression = model.CompressionZstd }

// wantStored checks whether each entry of the queue's usual lane is compressed, and that peek hides it.
func (x *rig) wantStored(path string, compressed ...bool) {
	x.t.Helper()
	prefix, _ := x.b.conn.Keys().PathPrefix(path)
	entries, err := x.server().XRange(x.t.Context(), prefix+"s:5", "-", "+").Result()
	x.ok(err)
	var got []bool
	for _, e := range entries {
		for _, body := range e.Values {
			got = append(got, len(body.(string)) < len(compressible)/10)
		}
	}
	peeked, err := x.b.Peek(x.t.Context(), path, 0, 100)
	x.ok(err)
	if !slices.Equal(got, compressed) || len(peeked) != len(got) {
		x.t.Fatalf("%s: entries are compressed %v, want %v; peek shows %d", path, got, compressed, len(peeked))
	}
	for i := range peeked {
		x.wantOriginal(&peeked[i])
	}
}

func (x *rig) wantOriginal(m *broker.Message) {
	x.t.Helper()
	if !bytes.Equal(m.Body, compressible) || strings.Contains(fmt.Sprint(m.Properties), "zstd") {
		x.t.Fatalf("message %d has %d bytes and the properties %v", m.SequenceNumber, len(m.Body), m.Properties)
	}
}

// consumeOriginals drains a queue with a reader, and checks the bodies and the counters.
func (x *rig) consumeOriginals(path string, want int) {
	x.t.Helper()
	x.audit()
	got := x.drain(path, 4, 2, func(u *model.Unit) model.Settlement {
		for i := range u.Messages {
			x.wantOriginal(&u.Messages[i])
		}
		return model.Settlement{}
	})
	if len(got) != want {
		x.t.Fatalf("%s delivered %d messages, want %d", path, len(got), want)
	}
	x.audit()
}

func TestCompressionCanBeSwitched(t *testing.T) {
	x, m := newRig(t, nil), broker.Outgoing{Body: compressible, Properties: map[string]string{"k": "v"}}
	x.send("q", 1, m)
	x.configure("q", withZstd)
	x.send("q", 1, m)
	x.send("q", 1, m)
	x.commitEffects([]model.Effect{{Kind: model.EffectSendTo, Queue: "q", Message: m}})
	x.configure("q", func(*broker.QueueSettings) {})
	x.send("q", 1, m)
	x.wantStored("q", false, true, true, true, false)
	if got := x.info("q").Bytes; got != int64(5*m.Size()) {
		t.Errorf("the queue counts %d bytes, want %d", got, 5*m.Size())
	}
	x.consumeOriginals("q", 5)
}

func TestLimitsCountOriginalSizes(t *testing.T) {
	x, m := newRig(t, nil), broker.Outgoing{Body: compressible}
	x.configure("q", func(q *broker.QueueSettings) {
		withZstd(q)
		q.MaxMessageSize, q.MaxSize = m.Size(), 2*m.Size()
	})
	if _, err := x.b.Send(t.Context(), "q", broker.Outgoing{Body: make([]byte, m.Size()+1)}); !errors.Is(err, broker.ErrMessageSize) {
		t.Errorf("a body above max_message_size: %v", err)
	}
	x.send("q", 1, m)
	x.send("q", 1, broker.Outgoing{Body: compressible, Delay: time.Minute})
	if _, err := x.b.Send(t.Context(), "q", m); !errors.Is(err, broker.ErrQuota) {
		t.Errorf("a body above max_size: %v", err)
	}
	scheduled, err := x.b.Peek(t.Context(), "q", 2, 1)
	x.ok(err)
	x.wantOriginal(&scheduled[0])
	x.after(time.Minute)
	x.wantStored("q", true, true)
	x.consumeOriginals("q", 2)
}

func TestCompressedDeadLetters(t *testing.T) {
	x, dlq := newRig(t, nil), broker.FormatDeadLetterPath("q")
	x.configure("q", withZstd)
	x.configure("out", withZstd)
	x.send("q", 3, broker.Outgoing{Body: compressible})
	three := model.ReceiveOptions{Max: 3}
	x.settle("q", x.receive("q", three), model.Settlement{Verdict: model.VerdictRollback, Properties: map[string]string{"tried": "yes"}})
	x.settle("q", x.receive("q", three), model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "Mine"})
	x.wantStored(dlq, true, true, true)
	x.ok(x.b.WalkDead(t.Context(), dlq, model.DeadLetterWalk{}, func(m *broker.Message) bool {
		if m.Omitted != len(compressible) {
			t.Errorf("a walk without bodies reports %d bytes", m.Omitted)
		}
		return true
	}))
	_, err := x.b.Resubmit(t.Context(), "q", 1)
	x.ok(err)
	_, err = x.b.EditMessage(t.Context(), dlq, 2, broker.Outgoing{Body: compressible})
	x.ok(err)
	x.wantStored("q", true, true)
	x.consumeOriginals("q", 2)

	x.configure("q", func(q *broker.QueueSettings) { q.ForwardDeadTo = "out" })
	x.after(time.Minute)
	x.wantStored("out", true, true) // the third, and the original of the edit
	x.consumeOriginals("out", 2)
}

func (x *rig) compressedTopic() (subscriptions []string) {
	topic, all, large := broker.DefaultTopic("t"), broker.DefaultSubscription("t", "all"), broker.DefaultSubscription("t", "large")
	withZstd(&topic)
	large.Subscription.Rules = []broker.Rule{{Name: "r", SQL: "sys.Size > 100000", Action: "SET large = TRUE"}}
	applyDefinitions(x.t, x.b, broker.Definitions{Queues: []broker.QueueSettings{topic, all, large}})
	return []string{all.Name, large.Name}
}

func TestCompressedTopic(t *testing.T) {
	x, m := newRig(t, nil), broker.Outgoing{Body: compressible}
	subscriptions := x.compressedTopic()
	x.send("q", 1, m) // stored raw, and compressed when the topic fans it out
	x.configure("q", func(q *broker.QueueSettings) { q.ForwardTo = "t" })
	x.send("t", 2, m)
	x.send("t", 1, broker.Outgoing{Body: compressible, Delay: time.Second})
	x.send("q", 1, m)
	x.commitEffects([]model.Effect{{Kind: model.EffectSendTo, Queue: "t", Message: m}})
	x.after(time.Minute)
	x.after(time.Minute)
	for _, s := range subscriptions {
		x.wantStored(s, true, true, true, true, true, true)
		x.consumeOriginals(s, 6)
	}
}

// On a Cluster, forwarded and dialog messages pass through the transmission queue, and are validated there.
func TestCompressionAcrossQueues(t *testing.T) {
	for name, url := range map[string]func(*testing.T) string{
		"one server": func(t *testing.T) string { return redistest.Shared(t).URL() },
		"embedded":   func(t *testing.T) string { return redistest.StartEmbedded(t).URL() },
		"cluster":    func(t *testing.T) string { tier.Slow(t); return clusterURL(redistest.StartCluster(t)) },
	} {
		t.Run(name, func(t *testing.T) {
			_, fx := newHarness(t, url(t), nil)
			x := &rig{fx, t}
			from, to, out, into := rigQueue("from"), rigQueue("to"), rigQueue("out"), rigQueue("into")
			from.Retention, to.Retention = true, true
			withZstd(&to)
			withZstd(&out)
			out.ForwardTo, into.ForwardTo = "from", "to"
			applyDefinitions(t, x.b, broker.Definitions{
				Queues:       []broker.QueueSettings{from, to, out, into},
				MessageTypes: []broker.MessageType{{Name: "json", Validation: "well_formed_json"}},
				Contracts:    []broker.Contract{{Name: "c", Messages: map[string]broker.Direction{"json": broker.ByAny}}},
				Services:     []broker.Service{{Name: "from", Queue: "from"}, {Name: "to", Queue: "to", Contracts: []string{"c"}}},
			})
			m := broker.Outgoing{Type: "json", Body: compressible}
			x.send("out", 1, m)
			x.send("into", 1, m)
			e, err := x.b.Begin(t.Context(), broker.Dialog{From: "from", To: "to", Contract: "c"})
			x.ok(err)
			_, err = x.b.SendOn(t.Context(), e.Handle, m)
			x.ok(err)
			x.after(time.Second)
			retained, err := x.b.Retained(t.Context(), e.Handle)
			x.ok(err)
			x.wantOriginal(&retained[0].Message)
			x.wantStored("from", true)
			x.wantStored("to", true, true)
			x.consumeOriginals("from", 1)
			x.consumeOriginals("to", 2)
		})
	}
}

// sendCorrupt stores a message whose checksum is wrong, and returns its stored body. Only a scheduled message can be changed in place.
func (x *rig) sendCorrupt(queue, session string) []byte {
	x.t.Helper()
	r, err := x.b.Send(x.t.Context(), queue, broker.Outgoing{MessageID: "bad", SessionID: session, Body: compressible, Delay: time.Second})
	x.ok(err)
	key, field := x.b.conn.Keys().Prefix(queue)+"schm", fmt.Sprint(r[0].SequenceNumber)
	stored, err := x.server().HGet(x.t.Context(), key, field).Bytes()
	x.ok(err)
	stored[len(stored)-1]++
	x.do(x.t, "HSET", key, field, stored)
	x.after(time.Second)
	return bytes.SplitN(stored, []byte("\n"), 4)[3]
}

// wantCorruptDeadLetter checks the only dead letter of a queue, and that a reader of the DLQ can consume it.
func (x *rig) wantCorruptDeadLetter(queue string, raw []byte) {
	x.t.Helper()
	x.wantCounts(queue, broker.Counts{DeadLetter: 1})
	dlq := broker.FormatDeadLetterPath(queue)
	got := x.receive(dlq, model.ReceiveOptions{})
	m := got[0].Unit.Messages[0]
	if m.MessageID != "bad" || m.Dead.Reason != model.ReasonCorruptBody || !strings.Contains(m.Dead.Description, "cannot be decompressed") ||
		!bytes.Equal(m.Body, raw) || m.Properties[model.PropertyCorruptBody] == "" {
		x.t.Errorf("the dead letter %q has %d bytes (want %d), %v and %+v", m.MessageID, len(m.Body), len(raw), m.Properties, m.Dead)
	}
	x.settle(dlq, got, model.Settlement{Verdict: model.VerdictRelease})
	x.wantOrder(dlq, "bad")
	x.audit()
}

func withZstdAndNoParking(q *broker.QueueSettings) {
	withZstd(q)
	q.OnDeadLetter = "continue"
}

func TestCorruptBodyIsDeadLettered(t *testing.T) {
	x := newRig(t, nil)
	x.configure("q", withZstdAndNoParking)
	for _, session := range []string{"", "s"} { // the fast path, and a unit of three
		x.send("q", 1, broker.Outgoing{MessageID: "before", SessionID: session, Body: compressible})
		raw := x.sendCorrupt("q", session)
		x.send("q", 1, broker.Outgoing{MessageID: "after", SessionID: session, Body: compressible})
		x.wantOrder("q", "before", "after")
		x.wantCorruptDeadLetter("q", raw)
	}

	raw := x.sendCorrupt("q", "")
	x.send("q", 1, broker.Outgoing{Body: compressible})
	got := x.receive("q", model.ReceiveOptions{})
	x.wantOriginal(&got[0].Unit.Messages[0])
	x.settle("q", got, model.Settlement{})
	x.wantCorruptDeadLetter("q", raw)

	subscriptions := x.compressedTopic()
	raw = x.sendCorrupt("t", "")
	x.send("t", 1, broker.Outgoing{MessageID: "after", Body: compressible})
	for _, s := range subscriptions {
		x.wantOrder(s, "after")
		x.wantCorruptDeadLetter(s, raw)
	}
}

func TestCorruptBodyParksItsSession(t *testing.T) {
	x := newRig(t, nil)
	x.configure("q", func(q *broker.QueueSettings) { withZstd(q); q.OnDeadLetter = "park" })
	x.send("q", 1, broker.Outgoing{MessageID: "before", SessionID: "s"})
	x.sendCorrupt("q", "s")
	x.send("q", 1, broker.Outgoing{MessageID: "after", SessionID: "s"})
	x.wantOrder("q", "before")
	dlq := broker.FormatDeadLetterPath("q")
	edited, err := x.b.EditMessage(t.Context(), dlq, x.info("q").ParkedFirst[0].DeadLetters[0], broker.Outgoing{SessionID: "s", Body: compressible})
	x.ok(err)
	x.wantOrder("q", edited.MessageID, "after")
	x.audit()
}

// All 200 bodies together are stored in a few kilobytes, and expand to 50 MB.
func TestReadsAreSizedByOriginalBytes(t *testing.T) {
	t.Run("plain", func(t *testing.T) { wantBoundedReads(t, "") })
	t.Run("fair", func(t *testing.T) { wantBoundedReads(t, "tenant") })
}

func wantBoundedReads(t *testing.T, fairnessKey string) {
	x := newRig(t, nil)
	x.configure("q", func(q *broker.QueueSettings) { withZstd(q); q.Fairness.Key = fairnessKey })
	m := broker.Outgoing{Body: make([]byte, 250_000)}
	x.send("q", 1, m) // the next sends are those of a known producer, which may take the fast path
	x.send("q", 199, m)
	x.send("q", 2000, broker.Outgoing{}) // so that the mean size says nothing
	r, req := x.reader("q", 200, 1)
	for turn := range 3 { // by the script turn, then by the fast path
		rep, err := r.Turn(t.Context(), req)
		x.ok(err)
		if n := len(rep.Units); n == 0 || n*len(m.Body) > 8<<20 {
			t.Fatalf("turn %d delivered %d messages of %d bytes", turn, n, len(m.Body))
		}
		req.Settle = nil
		for _, u := range rep.Units {
			req.Settle = append(req.Settle, model.Settlement{Unit: u})
		}
	}
}

func TestCompressedWebhooksTakeLessMemory(t *testing.T) {
	files, err := fs.Glob(examples.Files, "github-triage/testdata/*.json")
	if err != nil || len(files) == 0 {
		t.Fatalf("%d webhooks, %v", len(files), err)
	}
	x := newRig(t, nil)
	x.configure("q", withZstd)
	perMessage := func(queue string) float64 {
		_, before := x.usage(t, true)
		for _, file := range files {
			body, err := examples.Files.ReadFile(file)
			x.ok(err)
			_, err = x.b.Send(t.Context(), queue, broker.Outgoing{Body: body, Properties: map[string]string{"event": "push"}})
			x.ok(err)
		}
		_, after := x.usage(t, true)
		return float64(after-before) / float64(len(files))
	}
	raw, compressed := perMessage("out"), perMessage("q")
	t.Logf("%d webhooks: %.0f bytes each in Redis, %.0f with zstd (%.1f%%)", len(files), raw, compressed, 100*compressed/raw)
	if compressed > 0.3*raw {
		t.Errorf("compressed webhooks take more than 30%% of the memory")
	}
}

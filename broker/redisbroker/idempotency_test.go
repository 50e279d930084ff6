package redisbroker

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func keyed(key string) broker.SendOptions { return broker.SendOptions{IdempotencyKey: key} }

func plainMessage(body string) broker.Outgoing { return broker.Outgoing{Body: []byte(body)} }

func wantReadyCount(t *testing.T, b *Broker, queue string, want int64) {
	t.Helper()
	info, err := b.Queue(t.Context(), queue)
	if err != nil || info.Counts.Ready != want {
		t.Errorf("%s has %d ready messages, %v; want %d", queue, info.Counts.Ready, err, want)
	}
}

func TestAnIdempotencyKeyReplaysTheFirstReceipts(t *testing.T) {
	proxied(t, func(t *testing.T, b *Broker, p *redistest.Proxy) {
		other, err := Open(t.Context(), Options{URL: p.URL(), Namespace: b.Namespace()})
		must(t, err)
		defer other.Close()
		msgs := []broker.Outgoing{plainMessage("a"), withID("b"), {Body: []byte("c"), Properties: map[string]string{"traceparent": "one"}}}
		first, err := b.SendWith(t.Context(), "q", keyed("k"), msgs...)
		if err != nil || first.Replayed || first.Receipts[2].SequenceNumber != 3 {
			t.Fatalf("first send: %+v, %v", first, err)
		}
		must(t, b.SetStatus(t.Context(), "q", broker.QueueDisabled))
		msgs[2].Properties["traceparent"] = "two"
		again, err := other.SendWith(t.Context(), "q", keyed("k"), msgs...)
		if err != nil || !again.Replayed || !slices.Equal(again.Receipts, first.Receipts) {
			t.Errorf("repeat: %+v, %v; want %+v", again, err, first.Receipts)
		}
		msgs[0] = plainMessage("other")
		if _, err := other.SendWith(t.Context(), "q", keyed("k"), msgs...); !errors.Is(err, broker.ErrIdempotencyKeyReused) {
			t.Errorf("other content: %v", err)
		}
		if r, err := b.SendWith(t.Context(), "a", keyed("k"), msgs...); err != nil || r.Replayed {
			t.Errorf("the same key on another queue: %+v, %v", r, err)
		}
		wantReadyCount(t, b, "q", 3)
	})
}

// A client's first send takes append's general path, and its later ones the fast path.
func TestEveryKeyOfAClientIsRecorded(t *testing.T) {
	x := newRig(t, nil)
	for _, key := range []string{"first", "second", "third"} {
		msgs := []broker.Outgoing{plainMessage(key), withID(key)}
		first, err := x.b.SendWith(t.Context(), "q", keyed(key), msgs...)
		x.ok(err)
		again, err := x.b.SendWith(t.Context(), "q", keyed(key), msgs...)
		if err != nil || first.Replayed || !again.Replayed || !slices.Equal(again.Receipts, first.Receipts) {
			t.Errorf("key %s: %+v, then %+v, %v", key, first, again, err)
		}
	}
	wantReadyCount(t, x.b, "q", 6)
	x.audit()
}

func TestConcurrentSendsStoreEachKeyOnce(t *testing.T) {
	proxied(t, func(t *testing.T, b *Broker, _ *redistest.Proxy) {
		const keys = 40
		var stored atomic.Int64
		var numbers sync.Map
		var all sync.WaitGroup
		for i := range 4 * keys {
			key := fmt.Sprint(i / 4)
			all.Go(func() {
				_, plainErr := b.Send(t.Context(), "q", plainMessage("plain"))
				r, err := b.SendWith(t.Context(), "q", keyed(key), plainMessage(key))
				if err = errors.Join(err, plainErr); err != nil {
					t.Error(err)
					return
				}
				if !r.Replayed {
					stored.Add(1)
				}
				if first, _ := numbers.LoadOrStore(key, r.Receipts[0]); first != r.Receipts[0] {
					t.Errorf("key %s has the receipts %+v and %+v", key, first, r.Receipts[0])
				}
				if m, err := b.Peek(t.Context(), "q", r.Receipts[0].SequenceNumber, 1); err != nil || string(m[0].Body) != key {
					t.Errorf("the receipt of key %s names %+v, %v", key, m, err)
				}
			})
		}
		all.Wait()
		if stored.Load() != keys {
			t.Errorf("%d sends were first, want %d", stored.Load(), keys)
		}
		wantReadyCount(t, b, "q", 5*keys)
	})
}

func TestAnIdempotencyKeyEndsWithItsWindow(t *testing.T) {
	x := newRig(t, nil)
	x.configure("dd", func(q *broker.QueueSettings) { q.DetectDuplicates, q.DuplicateWindow = true, time.Hour })
	opt := broker.SendOptions{IdempotencyKey: "k", IdempotencyWindow: time.Minute, AnyContent: true}
	for i, step := range []struct {
		after    time.Duration
		replayed bool
	}{{0, false}, {59 * time.Second, true}, {2 * time.Second, false}} {
		x.after(step.after)
		r, err := x.b.SendWith(t.Context(), "dd", opt, withID("same"), plainMessage(fmt.Sprint(i)))
		if err != nil || r.Replayed != step.replayed || r.Receipts[0].Duplicate != (i == 2) || r.Receipts[1].Duplicate {
			t.Errorf("send %d: %+v, %v", i, r, err)
		}
	}
	wantReadyCount(t, x.b, "dd", 3)
	x.audit()
	_, err := x.b.Snapshot(t.Context(), "dd")
	x.ok(err)
	opt.IdempotencyWindow = model.MaxIdempotencyWindow + 1
	if _, err := x.b.SendWith(t.Context(), "q", opt, plainMessage("x")); !errors.Is(err, broker.ErrInvalid) {
		t.Errorf("a window above the limit: %v", err)
	}
}

func TestStoreWhileOff(t *testing.T) {
	x := newRig(t, nil)
	opt := broker.SendOptions{StoreWhileOff: true}
	for status, want := range map[broker.QueueStatus]error{broker.QueueOff: nil, broker.QueueDisabled: broker.ErrQueueDisabled} {
		x.ok(x.b.SetStatus(t.Context(), "q", status))
		if _, err := x.b.SendWith(t.Context(), "q", opt, withID("kept")); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", status, err, want)
		}
	}
	x.ok(x.b.SetStatus(t.Context(), "q", broker.QueueActive))
	x.wantOrder("q", "kept")
	x.audit()
}

func TestIdempotencyKeysAndTokensOnACluster(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	b, err := Open(t.Context(), Options{URL: clusterURL(redistest.StartCluster(t)), Namespace: "shop"})
	must(t, err)
	defer b.Close()
	defs := queues("q")
	defs.Queues = append(defs.Queues, broker.DefaultTopic("news"), broker.DefaultSubscription("news", "all"))
	changesOf(t, b, defs)
	for _, target := range []string{"q", "news"} {
		for _, replayed := range []bool{false, true} {
			if r, err := b.SendWith(t.Context(), target, keyed("k"), plainMessage("a")); err != nil || r.Replayed != replayed {
				t.Errorf("send to %s: %+v, %v; want replayed=%v", target, r, err, replayed)
			}
		}
	}
	_, err = b.Maintain(t.Context())
	must(t, err)
	wantReadyCount(t, b, "q", 1)
	wantReadyCount(t, b, defs.Queues[2].Name, 1)

	_, err = b.CreateAccessToken(t.Context(), model.AccessToken{Name: "ci", SHA256: "aa"}, 0)
	must(t, err)
	if set, err := b.AccessTokens(t.Context(), model.AccessTokenSet{}); err != nil || len(set.Tokens) != 1 {
		t.Errorf("tokens: %+v, %v", set, err)
	}
	must(t, b.RecordChange(t.Context(), "q", "purge", "/v1/queues/q/purge"))
	must(t, b.RevokeAccessToken(t.Context(), "ci"))
}

package redisbroker

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/maintain"
	"parley/broker/redisbroker/internal/promote"
	"parley/internal/testkit/redistest"
)

// holdLooks holds every look from now on, as a slow server does, and makes passes until one is held.
func holdLooks(t *testing.T, b *Broker) {
	t.Helper()
	held, release := make(chan struct{}, 1), make(chan struct{})
	t.Cleanup(func() { close(release) })
	b.conn.Redis().AddHook(calls{b.conn.DigestOf("look"), func(string, []any) {
		select {
		case held <- struct{}{}:
		default:
		}
		<-release
	}})
	maintainUntil(t, b, "a look to be held", func() bool { return len(held) > 0 })
}

// promoted says that a queue has no delayed message left. Unlike Queue it promotes none by itself.
func promoted(t *testing.T, b *Broker, queue string) func() bool {
	return func() bool {
		n, err := b.conn.Redis().ZCard(t.Context(), b.conn.Keys().Prefix(queue)+"sch").Result()
		return err == nil && n == 0
	}
}

func TestWhatIsDueWaitsForNoLook(t *testing.T) {
	onEachURL(t, func(t *testing.T, url string) {
		fx := realTime(t, url)
		defineQueues(t, fx.b, 0, "q")
		if _, err := fx.b.Send(t.Context(), "q", broker.Outgoing{Delay: time.Millisecond}); err != nil {
			t.Fatal(err)
		}
		holdLooks(t, fx.b)
		fx.b.maintainer.HintDue(fx.b.conn.Keys().Prefix("q"), promote.AtOnce)
		maintainUntil(t, fx.b, "the delayed message", promoted(t, fx.b, "q"))
	})
}

// TestWhatGetsDueWhileAPassWaitsIsDoneInIt: the pass waits for a look, and there is no other.
func TestWhatGetsDueWhileAPassWaitsIsDoneInIt(t *testing.T) {
	onEachURL(t, func(t *testing.T, url string) {
		fx := realTime(t, url)
		defineQueues(t, fx.b, 0, "q")
		holdLooks(t, fx.b)
		if _, err := fx.b.Send(t.Context(), "q", broker.Outgoing{Delay: maintain.PassPatience / 4}); err != nil {
			t.Fatal(err)
		}
		now, err := fx.b.conn.TimeWithin(t.Context(), fx.b.conn.Keys().Prefix("q"), 0)
		if err != nil {
			t.Fatal(err)
		}
		fx.b.maintainer.HintDue(fx.b.conn.Keys().Prefix("q"), now.Add(maintain.PassPatience/4).UnixMilli())
		if _, err := fx.b.Maintain(t.Context()); err != nil {
			t.Fatal(err)
		}
		redistest.Eventually(t, "the delayed message", promoted(t, fx.b, "q"))
	})
}

// TestAPassTellsAtOnceWhatIsReady, though a look goes on for which it would wait as long as it may.
func TestAPassTellsAtOnceWhatIsReady(t *testing.T) {
	onEachURL(t, func(t *testing.T, url string) {
		fx := realTime(t, url)
		defineQueues(t, fx.b, 0, "q")
		holdLooks(t, fx.b)
		redistest.Eventually(t, "a short pass that tells of a queue", func() bool {
			if _, err := fx.b.Send(t.Context(), "q", broker.Outgoing{Delay: time.Millisecond}); err != nil {
				t.Fatal(err)
			}
			fx.b.maintainer.HintDue(fx.b.conn.Keys().Prefix("q"), promote.AtOnce)
			began := time.Now()
			rep, err := fx.b.Maintain(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			return len(rep.Ready) > 0 && time.Since(began) < maintain.PassPatience
		})
	})
}

// looks sees at which queues housekeeping looks. While it is broken, those at one of them get no answer.
type looks struct {
	redis.Hook
	sha    string
	lost   string // the key prefix of that queue
	broken bool
	at     []string
}

// onLooks watches the looks of l, and loses the answers to those at a queue.
func onLooks(b *Broker, queue string) *looks {
	see := &looks{Hook: calls{}, sha: b.conn.DigestOf("look"), lost: b.conn.Keys().Prefix(queue), broken: true}
	b.conn.Redis().AddHook(see)
	return see
}

// ProcessPipelineHook implements redis.Hook.
func (s *looks) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		err := next(ctx, cmds)
		for _, cmd := range cmds {
			a := cmd.Args()
			if !isScript(cmd) || a[1] != s.sha || slices.Contains(a, "?") { // "?" asks only for the identity of the server
				continue
			}
			prefix := strings.TrimSuffix(a[3].(string), "meta")
			s.at = append(s.at, prefix)
			if s.broken && prefix == s.lost {
				cmd.SetErr(io.EOF)
			}
		}
		return err
	}
}

// wantLooks breaks a pass at the looks at lost, and wants the next one to look at these queues, in this order.
func wantLooks(t *testing.T, b *Broker, see *looks, queues ...string) {
	t.Helper()
	if _, err := b.Maintain(t.Context()); !errors.Is(err, broker.ErrUnreachable) {
		t.Errorf("a pass with a look without an answer returned %v", err)
	}
	see.at, see.broken = nil, false
	if _, err := b.Maintain(t.Context()); err != nil {
		t.Fatal(err)
	}
	for i, q := range queues {
		queues[i] = b.conn.Keys().Prefix(q)
	}
	if !slices.Equal(see.at, queues) {
		t.Errorf("the next pass looked at %v, want %v", see.at, queues)
	}
}

// TestALookThatIsNotOverGoesOnWhereItIs: what the last look did not reach is in front when the next begins.
func TestALookThatIsNotOverGoesOnWhereItIs(t *testing.T) {
	onEachURL(t, func(t *testing.T, url string) {
		_, fx := newHarness(t, url, nil)
		defineQueues(t, fx.b, 0, "a", "b", "c")
		wantLooks(t, fx.b, onLooks(fx.b, "c"), "c", "a", "b")
	})
}

// TestALookWithoutAnAnswerComesAgain, and what the others of its round trip found is not forgotten.
func TestALookWithoutAnAnswerComesAgain(t *testing.T) {
	onEachURL(t, func(t *testing.T, url string) {
		h, fx := newHarness(t, url, nil)
		defineQueues(t, fx.b, 0, "a", "b")
		if _, err := fx.b.Send(t.Context(), "b", broker.Outgoing{Delay: time.Hour}); err != nil { // nobody hears its hint yet
			t.Fatal(err)
		}
		fx.hinted(t, true)
		wantLooks(t, fx.b, onLooks(fx.b, "a"), "a")
		h.Advance(2 * time.Hour)
		if rep, err := fx.b.Maintain(t.Context()); err != nil || rep.Promoted != 1 {
			t.Errorf("%d messages were promoted, %v; want the one that the other look found", rep.Promoted, err)
		}
	})
}

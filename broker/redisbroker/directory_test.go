package redisbroker

import (
	"context"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// TestAKnownDirectoryServesWhileItCannotBeRefreshed: staging goes on, says so once, and sees what is new when it can look again. What is not known
// is an error that says that nobody answered, not that it does not exist.
func TestAKnownDirectoryServesWhileItCannotBeRefreshed(t *testing.T) {
	p, _, fx := behindProxy(t)
	var said []string
	o := &fixture{opt: Options{URL: p.URL(), Namespace: "r", Log: func(msg string, _ ...any) { said = append(said, msg) }}}
	b := o.open(t)
	to := func(queue string) error {
		return b.CheckEffect(t.Context(), &model.Unit{}, &model.Effect{Kind: model.EffectSendTo, Queue: queue})
	}
	begin := &model.Effect{Kind: model.EffectBegin, From: "//A", To: "//B"}
	p.Down()
	for range 3 {
		b.dir.Stale()
		if err := to("q"); err != nil {
			t.Errorf("a send to a known queue: %v", err)
		}
		if err := b.CheckEffect(t.Context(), &model.Unit{}, begin); err != nil {
			t.Errorf("a dialog of a known service: %v", err)
		}
		if err := to("other"); !model.Unanswered(err) {
			t.Errorf("a send to an unknown queue: %v, want that nobody answered", err)
		}
	}
	p.Up()
	applyDefinitions(t, fx.b, broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("other", false)}})
	redistest.Eventually(t, "the new queue is seen", func() bool { return to("other") == nil })
	b.dir.Stale()
	if err := to("q"); err != nil {
		t.Error(err)
	}
	if got := strings.Join(said, "; "); strings.Count(got, "cannot be refreshed") != 1 || strings.Count(got, "can be refreshed again") != 1 {
		t.Errorf("said %q", got)
	}
}

// overtaken calls meanwhile once, between the server's answer to a command and the client's use of it.
type overtaken struct {
	redis.Hook
	command   string
	meanwhile func()
}

// ProcessHook implements redis.Hook.
func (o *overtaken) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		err := next(ctx, cmd)
		if f := o.meanwhile; f != nil && cmd.Name() == o.command {
			o.meanwhile = nil
			f()
		}
		return err
	}
}

// TestASlowLookAtTheDirectoryHidesNoChange of which the client has heard, or which it has read, while the answer was on its way.
func TestASlowLookAtTheDirectoryHidesNoChange(t *testing.T) {
	for name, learn := range map[string]func(*testing.T, *Broker){
		"hint":       func(_ *testing.T, b *Broker) { b.dir.Stale() },
		"connection": func(_ *testing.T, b *Broker) { b.dir.Forget() },
		"look":       func(t *testing.T, b *Broker) { must(t, b.dir.Load(t.Context())) },
	} {
		t.Run(name, func(t *testing.T) {
			clients(t, func(t *testing.T, open func() *Broker) {
				b, admin := open(), open()
				changesOf(t, admin, queues("kept", "removed"))
				b.conn.Redis().AddHook(&overtaken{calls{}, "hgetall", func() {
					must(t, admin.DeleteQueue(t.Context(), "removed"))
					learn(t, b)
				}})
				must(t, b.dir.Load(t.Context()))
				must(t, b.dir.Fresh(t.Context()))
				if got := strings.Join(b.dir.Now().QueueNames(), " "); got != "kept" {
					t.Errorf("the client knows %s", got)
				}
			})
		})
	}
}

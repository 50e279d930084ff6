package redisbroker_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/testkit/redistest"
)

// sharedNamespace is a namespace on the shared server that a test opens with several clients, and changes behind their backs.
type sharedNamespace struct {
	t    *testing.T
	name string
	db   redistest.Client
}

func newSharedNamespace(t *testing.T) sharedNamespace {
	db := redis.NewClient(&redis.Options{Addr: redistest.Shared(t).Addr()})
	t.Cleanup(func() { _ = db.Close() })
	return sharedNamespace{t, redistest.Namespace(t), db}
}

func (n sharedNamespace) open(opt redisbroker.Options) *redisbroker.Broker {
	n.t.Helper()
	opt.URL, opt.Namespace = "redis://"+n.db.(*redis.Client).Options().Addr, n.name
	b, err := redisbroker.Open(n.t.Context(), opt)
	n.check(err)
	n.t.Cleanup(func() { _ = b.Close() })
	return b
}

func (n sharedNamespace) key(name string) string { return "{" + n.name + "}:" + name }

func (n sharedNamespace) check(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n sharedNamespace) apply(b *redisbroker.Broker, defs broker.Definitions) []broker.Change {
	n.t.Helper()
	changes, err := b.Apply(n.t.Context(), defs, false)
	n.check(err)
	return changes
}

func TestFormatGate(t *testing.T) {
	n, ctx := newSharedNamespace(t), t.Context()
	b := n.open(redisbroker.Options{Build: "v3"})
	wantFormat := func(when string, want int, wantBuild string) {
		t.Helper()
		if got, build := record.Stamped(n.db.Get(ctx, n.key("version")).Val()); got != want || build != wantBuild {
			t.Fatalf("%s: format %d by %q, want %d by %q", when, got, build, want, wantBuild)
		}
	}
	defs := broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("q", false)}}
	n.check(b.PublishHost(ctx, broker.HostReport{Name: "new:1", Monitors: []broker.MonitorReport{{Queue: "q"}}}, time.Hour))
	n.check(n.db.SAdd(ctx, n.key("hosts"), "old:1", "expired:1").Err())
	n.check(n.db.HSet(ctx, n.key("host:old:1"), "q", `{"queue":"q","recess_ends":"0001-01-01T00:00:00Z"}`).Err())
	n.apply(b, defs)
	wantFormat("without a gated feature", 1, "")

	defs.Queues[0].ValidateMessages = true
	plan, err := b.Apply(ctx, defs, true)
	n.check(err)
	if got := plan[len(plan)-1].Detail; !strings.HasPrefix(got, "format 1 → 2, for validate_messages") || !strings.HasSuffix(got, "hosts: old:1") {
		t.Errorf("the plan ends with %q", got)
	}
	if _, err := b.Apply(ctx, defs, false); !errors.Is(err, broker.ErrFormat) || !strings.Contains(err.Error(), "support: old:1.") {
		t.Errorf("beside an older host: %v", err)
	}
	wantFormat("after the rejection", 1, "")

	n.check(b.ForgetHost(ctx, "old:1"))
	if plan := n.apply(b, defs); len(plan) != 2 || plan[0].Action != broker.ActionAlter || plan[1].Kind != "namespace" {
		t.Errorf("applied %v", plan)
	}
	wantFormat("with the feature", 2, "v3")
	defs.Queues[0].ValidateMessages = false
	if plan := n.apply(n.open(redisbroker.Options{Build: "v4"}), defs); len(plan) != 1 {
		t.Errorf("applied %v", plan)
	}
	wantFormat("after the feature was turned off", 2, "v4")
}

func TestFlowControlAndCompressionNeedFormat2(t *testing.T) {
	limited, fair, compressed, topic := broker.DefaultQueue("q", false), broker.DefaultQueue("q", false), broker.DefaultQueue("q", false), broker.DefaultTopic("t")
	limited.RateLimit = broker.RateLimit{Rate: broker.Rate{Count: 5, Per: time.Second}, Burst: 1}
	fair.Fairness.Key = "tenant"
	compressed.Compression, topic.Compression = broker.CompressionZstd, broker.CompressionZstd
	b := newSharedNamespace(t).open(redisbroker.Options{})
	for cause, q := range map[string]broker.QueueSettings{
		`rate_limit of queue "q"`: limited, `fairness of queue "q"`: fair, `compression of queue "q"`: compressed, `compression of topic "t"`: topic,
	} {
		plan, err := b.Apply(t.Context(), broker.Definitions{Queues: []broker.QueueSettings{q}}, true)
		if err != nil || !strings.HasPrefix(plan[len(plan)-1].Detail, "format 1 → 2, for "+cause) {
			t.Errorf("%s: planned %v, %v", cause, plan, err)
		}
	}
}

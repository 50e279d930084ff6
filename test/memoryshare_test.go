package test

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

const runaway = "t-runaway"

// habit stages the effects of one attempt. The rig adds a send that causes the next attempt.
type habit struct {
	stage     func(inv *host.Invocation) []model.Effect
	hasJobs   bool
	isPlain   bool                           // its messages have no session
	limit     int64                          // of Redis; 0: 32 MiB
	keeps     string                         // the queue that it fills; "": it keeps nothing
	url       func(*redistest.Server) string // nil: its own
	notStaged string                         // why no handler can stage it
}

func repeated(times int, stage func(inv *host.Invocation) []model.Effect) func(*host.Invocation) []model.Effect {
	return func(inv *host.Invocation) (all []model.Effect) {
		for range times {
			all = append(all, stage(inv)...)
		}
		return all
	}
}

func staging(effect func() model.Effect) func(*host.Invocation) []model.Effect {
	return repeated(20, func(*host.Invocation) []model.Effect { return []model.Effect{effect()} })
}

// onNewDialogs begins dialogs with a service whose queue nothing consumes, and stages one more effect on each.
func onNewDialogs(then model.Effect) func(*host.Invocation) []model.Effect {
	return repeated(10, func(inv *host.Invocation) []model.Effect {
		all, next := []model.Effect{{Kind: model.EffectBegin, Conversation: must(inv.Effects.NewHandle(runaway)), From: "own", To: "far"}}, then
		if next.Conversation = all[0].Conversation; next.Kind == model.EffectMove {
			next.Group = must(inv.Effects.NewHandle(runaway))
		}
		if next.Kind != 0 {
			all = append(all, next)
		}
		return all
	})
}

func once(effect model.Effect) func(*host.Invocation) []model.Effect {
	return func(*host.Invocation) []model.Effect { return []model.Effect{effect} }
}

var largeValue = make([]byte, 100_000)

// habits has one for each model.EffectKind, by its name. A suffix marks another use of a kind.
var habits = map[string]habit{
	"EffectSendTo": {keeps: runaway, stage: staging(func() model.Effect {
		return model.Effect{Kind: model.EffectSendTo, Queue: runaway, Message: broker.Outgoing{Delay: time.Hour}}
	})},
	"EffectSendTo a shared queue": {keeps: "shared", stage: staging(func() model.Effect {
		return model.Effect{Kind: model.EffectSendTo, Queue: "shared", Message: broker.Outgoing{Body: largeValue[:1000]}}
	})},
	"EffectSendTo a bounded queue":   {keeps: "bounded", stage: staging(func() model.Effect { return model.Effect{Kind: model.EffectSendTo, Queue: "bounded"} })},
	"EffectSendTo in large messages": {keeps: "shared", stage: once(model.Effect{Kind: model.EffectSendTo, Queue: "shared", Message: broker.Outgoing{Body: largeValue}})},
	"EffectSendTo a topic, delayed": {keeps: "news", stage: staging(func() model.Effect {
		return model.Effect{Kind: model.EffectSendTo, Queue: "news", Message: broker.Outgoing{Delay: time.Hour}}
	})},
	"EffectSendTo as jobs": {keeps: runaway, hasJobs: true, stage: staging(func() model.Effect {
		return model.Effect{Kind: model.EffectSendTo, Queue: runaway, Message: broker.Outgoing{Delay: time.Hour}}
	})},
	"EffectBegin":       {keeps: runaway, stage: onNewDialogs(model.Effect{})},
	"EffectSend":        {keeps: "shared", stage: onNewDialogs(model.Effect{Kind: model.EffectSend, Message: broker.Outgoing{Body: largeValue[:5000]}})},
	"EffectEnd":         {stage: onNewDialogs(model.Effect{Kind: model.EffectEnd})},
	"EffectTimer":       {keeps: runaway, stage: onNewDialogs(model.Effect{Kind: model.EffectTimer, After: time.Hour})},
	"EffectCancelTimer": {keeps: runaway, stage: onNewDialogs(model.Effect{Kind: model.EffectCancelTimer})},
	"EffectMove":        {keeps: runaway, stage: onNewDialogs(model.Effect{Kind: model.EffectMove})},
	"EffectPutState":    {keeps: runaway, stage: once(model.Effect{Kind: model.EffectPutState, Key: "cart", Value: largeValue})},
	"EffectDeleteState": {stage: once(model.Effect{Kind: model.EffectDeleteState, Key: "cart"})},
	"EffectCommandEnd": {stage: func(inv *host.Invocation) []model.Effect {
		return []model.Effect{{Kind: model.EffectCommandEnd, Queue: "shared", Conversation: must(inv.Effects.NewHandle("shared")), Code: 1, Text: "no"}}
	}},
	"EffectCommandEnable": {stage: once(model.Effect{Kind: model.EffectCommandEnable, Queue: "shared"})},
	"EffectDeadLetter":    {keeps: runaway, stage: once(model.Effect{Kind: model.EffectDeadLetter, Reason: "Bad", Text: strings.Repeat("x", 4000)})},
	"EffectDefer":         {keeps: runaway, stage: once(model.Effect{Kind: model.EffectDefer})},
	"EffectRetry":         {keeps: runaway, isPlain: true, stage: once(model.Effect{Kind: model.EffectRetry, Text: strings.Repeat("x", 4000), After: time.Hour})},
	"EffectReceipt":       {notStaged: "the host puts it in the place of other effects"},
	"EffectJobResult":     {hasJobs: true, stage: once(model.Effect{Kind: model.EffectJobResult, Queue: runaway, Value: largeValue[:100]})},
	"EffectJournal":       {keeps: runaway, hasJobs: true, stage: once(waitingWith(make([]byte, 300_000)))},
	"EffectChild": {keeps: runaway, hasJobs: true, stage: func(*host.Invocation) []model.Effect {
		child := model.Effect{Kind: model.EffectChild, From: runaway, Queue: runaway, Text: model.ChildStart, Message: broker.Outgoing{MessageID: rand.Text()}}
		return []model.Effect{child, waitingWith(largeValue[:1000])}
	}},
	"EffectSignal": {keeps: runaway, hasJobs: true, stage: staging(func() model.Effect {
		return model.Effect{Kind: model.EffectSignal, Queue: runaway, Text: "go", Message: broker.Outgoing{MessageID: rand.Text()}}
	})},
	"EffectCancelJob": {keeps: runaway, hasJobs: true, stage: staging(func() model.Effect {
		return model.Effect{Kind: model.EffectCancelJob, Queue: runaway, Message: broker.Outgoing{MessageID: rand.Text()}}
	})},
}

func waitingWith(page []byte) model.Effect {
	return model.Effect{Kind: model.EffectJournal, Queue: runaway, Journal: &model.JournalCommit{Page: page, Pages: 1, Bytes: len(page), Position: "a", WaitsFor: "a signal"}}
}

func TestEveryEffectHasAHabit(t *testing.T) {
	t.Parallel()
	var kinds []string
	for _, declaration := range must(parser.ParseFile(token.NewFileSet(), "../internal/model/unit.go", nil, 0)).Decls {
		if block, ok := declaration.(*ast.GenDecl); ok && block.Tok == token.CONST && block.Specs[0].(*ast.ValueSpec).Names[0].Name == "EffectSend" {
			for _, spec := range block.Specs {
				kinds = append(kinds, spec.(*ast.ValueSpec).Names[0].Name)
			}
		}
	}
	if len(kinds) < int(model.EffectRetry) {
		t.Fatalf("found only the kinds %v", kinds)
	}
	for _, kind := range kinds {
		if h := habits[kind]; h.stage == nil && h.notStaged == "" {
			t.Errorf("%s needs a row in habits", kind)
		}
	}
}

// crowdedRedis is a small Redis, and a host on which a template's plugin repeats a habit.
type crowdedRedis struct {
	*testing.T
	*redisbroker.Broker
	rdb      redistest.Client
	habit    habit
	limit    int64
	attempts atomic.Int64
	stopHost func()
}

func (*crowdedRedis) Digest() string { return strings.Repeat("a", 64) }

type habitRunner struct{ *crowdedRedis }

func (habitRunner) Close(context.Context) error { return nil }

func (r habitRunner) Run(_ context.Context, inv *host.Invocation) host.Result {
	r.attempts.Add(1)
	effects := append([]model.Effect{{Kind: model.EffectSendTo, Queue: runaway, Message: r.next()}}, r.habit.stage(inv)...)
	return host.Result{Settlement: model.Settlement{Unit: inv.Unit, Verdict: model.VerdictCommit, Effects: effects}}
}

func (r *crowdedRedis) next() broker.Outgoing {
	if r.habit.hasJobs || r.habit.isPlain {
		return broker.Outgoing{MessageID: rand.Text()}
	}
	return broker.Outgoing{SessionID: rand.Text()}
}

func (r *crowdedRedis) used() int64 {
	return must(strconv.ParseInt(must(r.rdb.InfoMap(r.Context(), "memory").Result())["Memory"]["used_memory"], 10, 64))
}

func (r *crowdedRedis) setLimit(bytes int64) {
	r.limit = bytes
	check(r.rdb.ConfigSet(r.Context(), "maxmemory", fmt.Sprint(bytes)).Err())
}

func startCrowdedRedis(t *testing.T, h habit) *crowdedRedis {
	server := redistest.Start(t)
	if h.url == nil {
		h.url = (*redistest.Server).URL
	}
	r := &crowdedRedis{T: t, Broker: must(redisbroker.Open(t.Context(), redisbroker.Options{URL: h.url(server)})), rdb: server.Client(t), habit: h}
	t.Cleanup(func() { _ = r.Close() })
	own, bounded := broker.DefaultQueue("", false), broker.DefaultQueue("bounded", false)
	own.MaxSize, own.WaitOnFullTarget, bounded.MaxSize = 8<<20, true, 8<<20
	if h.hasJobs {
		own.Jobs, own.OnDeadLetter = broker.DefaultJobs(), "park"
	}
	definitions := broker.Definitions{
		Queues:          []broker.QueueSettings{broker.DefaultQueue("shared", false), bounded, broker.DefaultTopic("news")},
		PluginTemplates: []broker.PluginTemplate{{Name: "t-*", MaxPlugins: 10, ModuleBytes: 1, Queue: own}},
	}
	must(r.Apply(t.Context(), definitions, false))
	for _, name := range []string{runaway, "t-good"} {
		check(r.TemplatePlugins().Create(t.Context(), model.Deployment{Plugin: name}, model.Deployment{Plugin: name, Own: &model.OwnValues{Stamp: "1"}}))
	}
	if !h.hasJobs {
		definitions.Services = []broker.Service{{Name: "own", Queue: runaway}, {Name: "far", Queue: "shared", Contracts: []string{broker.ContractDefault}}}
		must(r.Apply(t.Context(), definitions, false))
	}
	for range 16 {
		must(r.Send(t.Context(), runaway, r.next()))
	}
	r.setLimit(cmp.Or(h.limit, 32<<20))
	running := must(host.New(host.Config{
		Readers: r.Broker, Waker: r.Broker, Maintainer: r.Broker, Log: quiet, Plugins: []host.PluginConfig{{Name: runaway, Queue: runaway, Runner: habitRunner{r}}},
	}))
	ctx, cancel := context.WithCancel(t.Context())
	var stopped sync.WaitGroup
	stopped.Go(func() { _ = running.Run(ctx) })
	r.stopHost = func() { cancel(); stopped.Wait() }
	t.Cleanup(r.stopHost)
	return r
}

func (r *crowdedRedis) hold() (where string) {
	for _, hold := range must(r.Queue(r.Context(), runaway)).Holds {
		if hold.Reason == "memory_share" {
			return hold.Target
		}
	}
	return ""
}

// await fails as soon as Redis is nearly full.
func (r *crowdedRedis) await(what string, holds func() bool) {
	r.Helper()
	var attempts int64
	for tick, lastProgress := time.Tick(10*time.Millisecond), time.Now(); !holds(); <-tick {
		if used := r.used(); used > r.limit*95/100 {
			r.Fatalf("Redis uses %d%% before %s", 100*used/r.limit, what)
		}
		if now := r.attempts.Load(); now > attempts {
			attempts, lastProgress = now, time.Now()
		} else if time.Since(lastProgress) > time.Minute {
			r.Fatalf("nothing runs after %d attempts, and not %s: %+v", attempts, what, must(r.Queue(r.Context(), runaway)).Counts)
		}
	}
}

func (r *crowdedRedis) awaitStop() {
	r.Helper()
	r.await("the plugin is stopped", func() bool {
		mark := strings.Split(r.rdb.HGet(r.Context(), "{default/"+runaway+"}:meta", "outgrown").Val(), "|")
		return len(mark) > 2 && mark[2] != "0" && must(r.Queue(r.Context(), runaway)).Counts.Locked == 0
	})
}

func TestNoEffectFillsRedis(t *testing.T) {
	tier.Matrix(t)
	tier.NoRace(t)
	for name, h := range habits {
		if h.stage == nil {
			continue
		}
		t.Run(name, func(t *testing.T) {
			r := startCrowdedRedis(t, h)
			if h.keeps == "" {
				r.await("5,000 attempts have run", func() bool { return r.attempts.Load() > 5000 })
				if q := must(r.Queue(t.Context(), runaway)); r.hold() != "" || q.Counts.Retrying+q.Counts.DeadLetter > 0 {
					t.Errorf("it is held back or fails: %v, %+v", q.Holds, q.Counts)
				}
				return
			}
			r.awaitStop()
			if where := r.hold(); where != h.keeps {
				t.Errorf("the hold names %q, want %s", where, h.keeps)
			}
			r.stopHost()
			var estimated int64
			for _, m := range must(r.QueueMemory(t.Context())) {
				estimated += m.Backlog + m.Workflows + m.History + m.DeadLetters + m.Logs + m.State
			}
			used := r.used()
			check(r.rdb.FlushAll(t.Context()).Err())
			real := used - r.used()
			t.Logf(name+": after %d attempts Redis uses %d%%, and queue memory finds %d%% of that", r.attempts.Load(), 100*used/r.limit, 100*estimated/real)
			if estimated < real*2/3 || estimated > real*4/3 {
				t.Errorf("queue memory finds %d bytes of %d", estimated, real)
			}
		})
	}
}

// Near 65,536 delayed messages, Redis doubles three tables at once, which adds a tenth of these 32 MiB.
func TestOnePluginIsStoppedBeforeFinishedJobsAreEvicted(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	r := startCrowdedRedis(t, habits["EffectSendTo a topic, delayed"])
	r.awaitStop()
	if used := r.used(); used > r.limit*90/100 {
		t.Errorf("it is stopped at %d%%", 100*used/r.limit)
	}
}

func TestAPluginThatOutgrowsItsShareWaitsForRoom(t *testing.T) {
	t.Parallel()
	r := startCrowdedRedis(t, habits["EffectPutState"])
	r.awaitStop()
	if used := r.used(); used < r.limit*2/3 {
		t.Errorf("it is stopped at %d%%", 100*used/r.limit)
	}
	if _, err := r.Send(t.Context(), runaway, r.next()); !errors.Is(err, broker.ErrQuota) || !strings.Contains(err.Error(), "share of Redis") {
		t.Errorf("a send to it gives %v", err)
	}
	must(r.Send(t.Context(), "shared", broker.Outgoing{}))
	d := must(r.Receive(t.Context(), "shared", model.ReceiveOptions{Max: 1, Top: 1}))[0]
	must(r.Settle(t.Context(), "shared", d.Token, model.Settlement{Unit: d.Unit, Verdict: model.VerdictCommit, Effects: []model.Effect{{Kind: model.EffectSendTo, Queue: runaway}}}))
	if n := must(r.Queue(t.Context(), "shared")).Counts.TransferDeadLetter; n != 1 {
		t.Errorf("another queue's send to it made %d transfer dead letters", n)
	}
	must(r.Send(t.Context(), "t-good", broker.Outgoing{Body: largeValue}))
	var events []broker.Event
	check(r.Events(t.Context(), broker.EventQuery{}, func(e broker.Event) bool {
		events = append(events, e)
		return true
	}))
	if !slices.ContainsFunc(events, func(e broker.Event) bool { return e.Type == "held_back" && e.Fields["reason"] == "memory_share" }) {
		t.Errorf("the events are %+v", events)
	}

	before := r.used()
	r.setLimit(48 << 20)
	r.await("it has used the new room", func() bool { return r.used() > before+6<<20 })
	r.awaitStop()
	if q := must(r.Queue(t.Context(), runaway)); q.Counts.Ready != 16 || q.Counts.DeadLetter+q.Counts.TransferDeadLetter+q.Counts.Retrying > 0 {
		t.Errorf("of its 16 messages it has %+v", q.Counts)
	}
}

func TestAStoppedPluginDoesNotRefillWhatIsCleared(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	r := startCrowdedRedis(t, habits["EffectPutState"])
	r.awaitStop()
	r.setLimit(r.used() * 100 / 94)
	for _, session := range must(r.Sessions(t.Context(), runaway))[:30] {
		if session.StateKeys > 0 && r.used() > r.limit*91/100 {
			check(r.SetSessionState(t.Context(), runaway, session.ID, broker.GroupState{"cart": nil}))
		}
	}
	attempts, ends := r.attempts.Load(), map[string]bool{}
	r.await("its mark has been renewed three times", func() bool {
		end, _, _ := strings.Cut(r.rdb.HGet(t.Context(), "{default/"+runaway+"}:meta", "outgrown").Val(), "|")
		ends[end] = true
		return len(ends) > 3
	})
	if more := r.attempts.Load() - attempts; more > 0 {
		t.Errorf("it has made %d more attempts", more)
	}
}

func TestLargeAttemptsDoNotOvershootTheShare(t *testing.T) {
	t.Parallel()
	r := startCrowdedRedis(t, habit{stage: repeated(40, func(*host.Invocation) []model.Effect {
		return []model.Effect{{Kind: model.EffectSendTo, Queue: "shared", Message: broker.Outgoing{Body: largeValue}}}
	})})
	r.awaitStop()
}

func TestALargePluginThatDoesNotGrowRunsOn(t *testing.T) {
	t.Parallel()
	r := startCrowdedRedis(t, habit{limit: 128 << 20, stage: func(*host.Invocation) []model.Effect { return nil }})
	for i := range 1200 { // so many that scripts and client buffers, which come later, stay within the 3 % that await allows
		check(r.SetSessionState(t.Context(), "t-good", fmt.Sprint(i), broker.GroupState{"cart": largeValue[:50_000]}))
	}
	r.setLimit(r.used() * 100 / 92)
	r.await("a host has measured it", func() bool { return r.rdb.Exists(t.Context(), "{default}:memory_watcher").Val() == 1 })
	until := r.attempts.Load() + 5000
	r.await("5,000 more attempts have run", func() bool { return r.attempts.Load() > until })
	must(r.Send(t.Context(), "t-good", broker.Outgoing{}))
}

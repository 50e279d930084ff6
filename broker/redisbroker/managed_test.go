package redisbroker

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func wantWorking(t *testing.T, url string) {
	t.Helper()
	b := realTime(t, url).b
	defineQueues(t, b, 0, "q", "out")
	r, u := holdOne(t, b, time.Minute)
	must(t, commitToOut(t.Context(), r, u))
	wantResult(t, b)
}

// refuseAll is Proxy.Refuse for every command that matches, and not only the first.
func refuseAll(p *redistest.Proxy, match redistest.Match, answer string) {
	p.Refuse(func(words []string) bool {
		matches := match(words)
		if matches {
			refuseAll(p, match, answer)
		}
		return matches
	}, answer)
}

func TestServerVariants(t *testing.T) {
	tier.Slow(t)
	s := redistest.Start(t)
	t.Run("database 1", func(t *testing.T) { wantWorking(t, s.URL()+"/1") })
	t.Run("settings are read", func(t *testing.T) {
		if info, err := Inspect(t.Context(), Options{URL: s.URL(), Namespace: "n"}); err != nil || info.AppendSync != "everysec" {
			t.Errorf("appendfsync is %q, %v", info.AppendSync, err)
		}
	})
	t.Run("no dangerous commands", func(t *testing.T) {
		wantWorking(t, s.User(t, "safe", "+@all", "-@dangerous", "~*", "&*"))
		wantNothingRefused(t, s, "safe")
	})
	t.Run("scripts need a key", func(t *testing.T) {
		p := redistest.NewProxy(t, s.Addr())
		keyless := p.Refuse(func(w []string) bool { return w[0] == "eval" && w[2] == "0" }, "ERR Lua scripts without any input keys are not supported")
		wantWorking(t, p.URL())
		keyless.Await(t)
	})
	t.Run("no XSETID", func(t *testing.T) {
		wantWorking(t, redistest.Start(t, redistest.Config(`rename-command XSETID ""`)).URL())
	})
	t.Run("no ASKING", func(t *testing.T) {
		wantWorking(t, clusterURL(redistest.StartCluster(t, redistest.Config(`rename-command ASKING ""`))))
	})
	t.Run("a dead master without slots", func(t *testing.T) {
		c := redistest.StartCluster(t)
		c.AddEmptyMaster(t).Kill(t)
		wantWorking(t, clusterURL(c))
	})
	t.Run("no COMMAND", func(t *testing.T) {
		c := redistest.StartCluster(t)
		url, _ := least(t, "shop", c.Nodes...)
		for _, node := range c.Nodes {
			node.User(t, "shop", "-command", "allkeys", "allchannels")
		}
		wantWorking(t, url)
		for _, denied := range c.Nodes[0].Client(t).ACLLog(t.Context(), 10).Val() {
			if denied.Count > 2 {
				t.Errorf("%s was tried %d times", denied.Object, denied.Count)
			}
		}
	})
	t.Run("only declared keys", func(t *testing.T) {
		p := redistest.NewProxy(t, s.Addr())
		refuseAll(p, func(w []string) bool { return strings.HasPrefix(w[0], "eval") && w[2] != "0" }, "ERR script tried accessing undeclared key")
		if info, err := Inspect(t.Context(), Options{URL: p.URL(), Namespace: "n"}); err != nil || !info.DeclaredKeysOnly {
			t.Errorf("got %+v, %v", info, err)
		}
		defs := broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("q", false)}}
		if _, err := realTime(t, p.URL()).b.Apply(t.Context(), defs, false); err == nil || !strings.Contains(err.Error(), "allow-undeclared-keys") {
			t.Errorf("got %v, want Dragonfly's flag", err)
		}
	})
	t.Run("no XACK", func(t *testing.T) {
		err := tryOpen(t, redistest.Start(t, redistest.Config(`rename-command XACK ""`)).URL(), "n")
		if !errors.Is(err, broker.ErrRights) || !strings.Contains(err.Error(), "does not support xack") {
			t.Errorf("got %v, want the unsupported command", err)
		}
	})
}

func TestDurableSendsWithTheLeastRights(t *testing.T) {
	t.Parallel()
	s := redistest.Start(t)
	s.StartReplica(t)
	fx := &fixture{opt: Options{Namespace: "shop"}}
	fx.opt.URL, _ = least(t, "shop", s)
	b := fx.open(t)
	defineQueues(t, b, 1, "work")
	must(t, sendOne(t, b, "m0"))
	s.User(t, "shop", "-wait")
	if err := sendOne(t, b, "m1"); err == nil || !strings.Contains(err.Error(), "ACL SETUSER shop +wait") {
		t.Errorf("got %v, want the missing permission", err)
	}
}

func TestAClusterIsWritableWhileOneMasterIs(t *testing.T) {
	t.Parallel()
	c := redistest.StartCluster(t)
	b := realTime(t, clusterURL(c)).b
	for _, node := range c.Nodes {
		must(t, b.CheckWritable(t.Context()))
		must(t, node.Client(t).ConfigSet(t.Context(), "min-replicas-to-write", "1").Err())
	}
	if err := b.CheckWritable(t.Context()); !errors.Is(err, broker.ErrUnreachable) {
		t.Errorf("got %v, want %v", err, broker.ErrUnreachable)
	}
}

func TestAFrozenMasterIsNamedAlone(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := redistest.StartCluster(t, redistest.Config("cluster-require-full-coverage no"))
	b := realTime(t, clusterURL(c)).b
	c.Nodes[0].Pause(t)
	defer c.Nodes[0].Resume(t)
	redistest.Eventually(t, "two of three masters", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		m, _ := b.Measure(ctx)
		return len(m.Masters) == 3 && !m.Masters[c.Nodes[0].Addr()] && m.Masters[c.Nodes[1].Addr()] && m.Masters[c.Nodes[2].Addr()]
	})
}

package redisbroker

import (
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

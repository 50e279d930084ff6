package server

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/broker/redisbroker"
	"parley/client"
	"parley/internal/testkit/redistest"
)

func TestHalfAScriptInTheAOFIsNeverApplied(t *testing.T) {
	t.Parallel()
	ctx, redis := t.Context(), redistest.Start(t, redistest.Config("appendonly yes"), redistest.Config("appendfsync always"))
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	options := redisbroker.Options{URL: redis.URL(), Namespace: "shop"}
	serveUntil := func(what string, done func(log string) bool) {
		t.Helper()
		logFile, err := os.Create(filepath.Join(t.TempDir(), "log"))
		must(err)
		defer logFile.Close()
		s, err := Open(ctx, Options{Redis: client.Options{URL: options.URL, Namespace: options.Namespace}, Logger: slog.New(slog.NewTextHandler(logFile, nil))})
		must(err)
		running, stop := context.WithCancel(ctx)
		defer stop()
		ended := make(chan error, 1)
		go func() { ended <- s.Run(running) }()
		redistest.Eventually(t, what, func() bool {
			log, _ := os.ReadFile(logFile.Name())
			return done(string(log))
		})
		stop()
		must(<-ended)
	}
	doctorWarns := func() bool {
		info, err := redisbroker.Inspect(ctx, options)
		must(err)
		return len(info.NeedAOFRewrite) > 0
	}

	db := redis.Client(t)
	serveUntil("the first run to be recorded", func(string) bool { return db.Exists(ctx, "{shop}:hosts:first_runs").Val() == 1 })
	if doctorWarns() {
		t.Error("a server that never restarted needs a rewrite")
	}
	must(db.Eval(ctx, "redis.call('SET', 'first', 1) return redis.call('SET', 'second', 1)", nil).Err())
	const intoTheSecondWrite = 20
	cut := redis.Written(t) - intoTheSecondWrite
	redis.Kill(t)
	must(os.Truncate(filepath.Join(redis.Dir(), "appendonlydir", "appendonly.aof.1.incr.aof"), cut))
	redis.Restart(t)

	db = redis.Client(t)
	must(db.Do(ctx, "ACL", "SETUSER", "default", "-bgrewriteaof").Err())
	serveUntil("a warning", func(log string) bool { return strings.Contains(log, "rejects BGREWRITEAOF") })
	if !doctorWarns() {
		t.Error("a restarted server needs no rewrite")
	}
	must(db.Do(ctx, "ACL", "SETUSER", "default", "+bgrewriteaof").Err())
	serveUntil("the rewrite", func(string) bool { return !doctorWarns() })

	must(db.Eval(ctx, "redis.call('SET', 'third', 1) return redis.call('SET', 'fourth', 1)", nil).Err())
	redis.Restart(t)
	if got := redis.Client(t).MGet(ctx, "first", "fourth").Val(); !slices.Equal(got, []any{nil, "1"}) {
		t.Errorf("after the second restart, the torn and the last write are %v", got)
	}
}

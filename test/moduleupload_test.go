package test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"parley/admin"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

func TestAModuleThatDoesNotFitEvictsNothingAndLeavesNothing(t *testing.T) {
	t.Parallel()
	for name, permission := range map[string]string{"with INFO": "+info", "without": "-info"} {
		t.Run(name, func(t *testing.T) {
			server, ctx := redistest.Start(t, redistest.MaxMemory("10mb")), t.Context()
			rdb := server.Client(t)
			check(rdb.Do(ctx, "ACL", "SETUSER", "default", permission).Err())
			r := openSmallRedis(t, server.URL(), "[{name: in, jobs: {}}]")
			r.finish("in", 3)
			r.ahead.Add(int64(time.Minute)) // a job that has just finished is spared anyway
			_, err := r.StoreModule(ctx, make([]byte, 12<<20))
			if !errors.Is(err, broker.ErrQuota) || !strings.Contains(err.Error(), "module of 12 MiB") {
				t.Errorf("the upload got %v", err)
			}
			left := append(rdb.Keys(ctx, "*module*").Val(), rdb.Keys(ctx, "*uploads").Val()...)
			if kept := r.history("in"); kept.Count != 3 || len(left) > 0 {
				t.Errorf("the history is %+v, and %v is left", kept, left)
			}
			if name == "with INFO" && strings.Contains(rdb.Info(ctx, "errorstats").Val(), "OOM") {
				t.Error("the upload filled Redis before it failed")
			}
		})
	}
}

func TestMemoryUsageCountsAModuleThatIsNotDeployed(t *testing.T) {
	t.Parallel()
	server, ctx := redistest.Start(t), t.Context()
	c, rdb := openAt(t, server.URL()), server.Client(t)
	wantBytes := func(situation string, want int64) {
		t.Helper()
		if rows := must(admin.New(c).MemoryUsage(ctx)).Queues; len(rows) != 1 || rows[0].ModuleBytes != want {
			t.Errorf("%s: got %+v, want modules of %d bytes", situation, rows, want)
		}
	}
	code := make([]byte, 1<<20+5)
	digest := must(inclient.Store(c).StoreModule(ctx, code))
	wantBytes("uploaded", 1<<20+5)
	check(rdb.HDel(ctx, rdb.Keys(ctx, "*module*").Val()[0], "chunks", "2").Err())
	wantBytes("its uploader was killed", 1<<20)
	must(inclient.Store(c).StoreModule(ctx, code))
	must(inclient.Store(c).ChangeDeployment(ctx, model.Deployment{Plugin: "p"}, model.Deployment{Plugin: "p"}.Deploy(model.DeployedVersion{Digest: digest, Bytes: len(code)})))
	must(inclient.Store(c).StoreModule(ctx, code))
	wantBytes("deployed, and uploaded again", 1<<20+5)
}

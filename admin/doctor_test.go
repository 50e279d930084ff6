package admin

import (
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker/redisbroker"
)

func TestDoctor(t *testing.T) {
	fit := redisbroker.ServerInfo{
		URL: "redis://h:6379", Product: "redis", Version: "7.0.15", Mode: "standalone", Role: "master", EvictionPolicy: "noeviction",
		MaxMemory: 1 << 30, UsedMemory: 1 << 20, AppendOnly: "yes", AppendSync: "everysec", StreamNodeBytes: 4096,
		Latency: time.Millisecond, Slowest: 2 * time.Millisecond,
	}
	for _, f := range diagnose(&fit, false) {
		if f.Level != api.LevelOK || f.Advice != "" {
			t.Errorf("a fit server: %+v", f)
		}
	}
	for name, tc := range map[string]struct {
		change       func(*redisbroker.ServerInfo)
		check, level string
	}{
		"old":           {func(s *redisbroker.ServerInfo) { s.Version = "6.2.1" }, "version", api.LevelError},
		"evicts":        {func(s *redisbroker.ServerInfo) { s.EvictionPolicy = "allkeys-lru" }, "eviction", api.LevelError},
		"fixed policy":  {func(s *redisbroker.ServerInfo) { s.EvictionPolicy = "volatile-lru" }, "eviction", api.LevelError},
		"declared keys": {func(s *redisbroker.ServerInfo) { s.DeclaredKeysOnly = true }, "commands", api.LevelError},
		"no TIME":       {func(s *redisbroker.ServerInfo) { s.RejectedCall = "a script failed" }, "commands", api.LevelError},
		"hidden shards": {func(s *redisbroker.ServerInfo) { s.HidesShards = true }, "commands", api.LevelError},
		"does not tell": {func(s *redisbroker.ServerInfo) { s.EvictionPolicy = "" }, "eviction", api.LevelWarning},
		"full":          {func(s *redisbroker.ServerInfo) { s.UsedMemory = 1 << 30 }, "memory", api.LevelWarning},
		"no limit":      {func(s *redisbroker.ServerInfo) { s.MaxMemory = 0 }, "memory", api.LevelWarning},
		"snapshots":     {func(s *redisbroker.ServerInfo) { s.SnapshotsOnly = []string{"h:6379"} }, "persistence", api.LevelError},
		"no AOF":        {func(s *redisbroker.ServerInfo) { s.AppendOnly = "no" }, "persistence", api.LevelWarning},
		"never syncs":   {func(s *redisbroker.ServerInfo) { s.AppendSync = "no" }, "persistence", api.LevelWarning},
		"restarted":     {func(s *redisbroker.ServerInfo) { s.NeedAOFRewrite = []string{"127.0.0.1:1"} }, "persistence", api.LevelWarning},
		"blind scripts": {func(s *redisbroker.ServerInfo) { s.ScriptsLackInfo = true }, "commands", api.LevelWarning},
		"disk broken":   {func(s *redisbroker.ServerInfo) { s.LastWriteFailed = true }, "disk", api.LevelError},
		"cluster down": {func(s *redisbroker.ServerInfo) {
			s.Mode, s.ClusterState, s.URL = "cluster", "fail", "redis-cluster://h:1"
		}, "cluster", api.LevelError},
		"cluster by redis": {func(s *redisbroker.ServerInfo) { s.Mode, s.ClusterState = "cluster", "ok" }, "cluster", api.LevelError},
		"replica":          {func(s *redisbroker.ServerInfo) { s.Role = "slave" }, "role", api.LevelError},
		"clock behind":     {func(s *redisbroker.ServerInfo) { s.Skew = -2 * time.Second }, "clock", api.LevelWarning},
		"far away":         {func(s *redisbroker.ServerInfo) { s.Latency = 5 * time.Millisecond }, "latency", api.LevelWarning},
		"large nodes":      {func(s *redisbroker.ServerInfo) { s.StreamNodeBytes = 65536 }, "stream nodes", api.LevelWarning},
	} {
		t.Run(name, func(t *testing.T) {
			s := fit
			tc.change(&s)
			for _, f := range diagnose(&s, false) {
				want := api.LevelOK
				if f.Check == tc.check {
					want = tc.level
				}
				if f.Level != want || (want != api.LevelOK) != (f.Advice != "") {
					t.Errorf("%+v, want level %s", f, want)
				}
			}
		})
	}
}

func TestDoctorAdvisesNoCommandThatTheServerLacks(t *testing.T) {
	f := persistenceFinding(&redisbroker.ServerInfo{AppendOnly: "yes", NeedAOFRewrite: []string{"127.0.0.1:1"}, LacksAOFRewrite: true})
	if strings.Contains(f.Advice, "run BGREWRITEAOF") || !strings.Contains(f.Advice, "parley audit") {
		t.Errorf("the advice is %q", f.Advice)
	}
}

func TestDoctorAsksToStateALimitThatINFOLacks(t *testing.T) {
	f := memoryFinding(&redisbroker.ServerInfo{MaxMemory: -1, UsedMemory: 1 << 20})
	if f.Level != api.LevelWarning || !strings.Contains(f.Advice, "?maxmemory=") || strings.Contains(f.Advice, "+info") {
		t.Errorf("%+v", f)
	}
}

package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/broker/redisbroker"
	"parley/client"
	"parley/internal/config/hostsettings"
	"parley/internal/model"
)

// Doctor checks whether a Redis server is suitable, and leaves it as it was. It needs no open client, because Open rejects an unsuitable server.
func Doctor(ctx context.Context, opt client.Options) (api.Diagnosis, error) {
	info, err := redisbroker.Inspect(ctx, storeOptions(opt))
	if err != nil {
		return api.Diagnosis{}, err
	}
	d := api.Diagnosis{URL: info.URL, Findings: diagnose(&info, opt.AllowEviction)}
	if d.Err() == nil {
		d.Findings = append(d.Findings, namespaceFindings(ctx, opt)...)
	}
	return d, nil
}

func namespaceFindings(ctx context.Context, opt client.Options) []api.Finding {
	info, err := redisbroker.InspectNamespace(ctx, storeOptions(opt))
	if err != nil {
		advice, level := "it could not be checked: "+err.Error(), api.LevelError
		if errors.Is(err, broker.ErrFormat) { // the server is fit, and the finding about the format says the rest
			level = api.LevelWarning
		}
		return []api.Finding{
			{Check: "fence", Level: level, Value: "unknown", Advice: advice},
			{Check: "hosts", Level: level, Value: "unknown", Advice: advice},
		}
	}
	return slices.Concat(fenceFindings(&info), hostMemoryFindings(info.Hosts), differenceFindings(info.Settings), secretFindings(&info), moduleFindings(info.Modules),
		[]api.Finding{zoneFinding(hostsettings.Decode(info.Settings))}, idleDialogFindings(info.IdleDialogs))
}

// MinimumACL returns the permissions that the user of opt.URL needs for opt.Namespace. It does not connect.
func MinimumACL(opt client.Options) (api.ACL, error) {
	r, err := redisbroker.LeastRights(storeOptions(opt))
	if err != nil {
		return api.ACL{}, err
	}
	if r.User == "default" { // it usually has all keys, after which Redis takes no pattern, and other applications may use it
		r.User = "parley"
	}
	return api.ACL{User: r.User, Line: r.Line(), Commands: r.Commands, Keys: r.Keys, Channels: r.Channels, Advised: redisbroker.Wishes()}, nil
}

// What doctor compares with.
const (
	leastMajor     = 7
	greatestSkew   = time.Second
	slowLatency    = 2 * time.Millisecond
	slowestLatency = 50 * time.Millisecond
	streamNodeMax  = 4 << 10 // the default; at 16 times it, plain delivery was measured 30 % slower
)

// diagnose judges what was found. It is pure.
func diagnose(s *redisbroker.ServerInfo, allowEviction bool) []api.Finding {
	return append([]api.Finding{
		versionFinding(s), evictionFinding(s, allowEviction), rightsFinding(s), memoryFinding(s), persistenceFinding(s), diskFinding(s),
		clusterFinding(s), roleFinding(s), clockFinding(s), latencyFinding(s), streamFinding(s), commandsFinding(s), functionsFinding(s),
	}, formatFindings(s)...)
}

// versionFinding: scripts need commands that older servers lack.
func versionFinding(s *redisbroker.ServerInfo) api.Finding {
	f := api.Finding{Check: "version", Level: api.LevelOK, Value: s.Product + " " + s.Version}
	major, _, _ := strings.Cut(s.Version, ".")
	if n, err := strconv.Atoi(major); err != nil || n < leastMajor {
		f.Level, f.Advice = api.LevelError, "use Redis 7 or later, or Valkey"
	}
	for _, node := range s.Nodes {
		major, _, _ := strings.Cut(node.Version, ".")
		if n, err := strconv.Atoi(major); f.Level == api.LevelOK && err == nil && n < leastMajor {
			f.Value, f.Level, f.Advice = node.Version+" at "+node.Addr, api.LevelError, "use Redis 7 or later, or Valkey, on every node"
		}
	}
	return f
}

// rightsFinding names what the user may not do, on the first node where it
// lacks something.
func rightsFinding(s *redisbroker.ServerInfo) api.Finding {
	for _, n := range s.Nodes {
		if lacks := n.Lacks.String(); lacks != "" {
			return api.Finding{Check: "rights", Level: api.LevelError, Value: "user " + n.Lacks.User + " lacks " + lacks + " at " + n.Addr, Advice: "add: " + n.Lacks.Line()}
		}
	}
	return api.Finding{Check: "rights", Level: api.LevelOK, Value: "all that Parley needs"}
}

// commandsFinding names commands that the server lacks, and optional ones that the ACL denies.
func commandsFinding(s *redisbroker.ServerInfo) api.Finding {
	unusable := func(value, advice string) api.Finding {
		return api.Finding{Check: "commands", Level: api.LevelError, Value: value, Advice: advice}
	}
	switch {
	case s.DeclaredKeysOnly:
		return unusable("scripts can use only declared keys", "start Dragonfly with --default_lua_flags=allow-undeclared-keys, or use another server")
	case s.RejectedCall != "":
		return unusable(s.RejectedCall, "Parley cannot work without it: see parley docs redis-servers for servers that fit")
	case s.HidesShards:
		return unusable("a script cannot reach the keys of other queues", "this address has several shards: add ?sharded=true to the URL of every host and client")
	}
	var causes, advice []string
	for _, n := range s.Nodes {
		if len(n.Unsupported) > 0 {
			return unusable("incomplete at "+n.Addr, strings.Join(n.Unsupported, ", ")+" is not supported: check rename-command, or use another server")
		}
		for _, u := range n.Unavailable {
			cause, remedy := u.Command+" is denied", " (ACL SETUSER "+n.Lacks.User+" +"+u.Command+")"
			if u.Unsupported {
				cause, remedy = u.Command+" is not supported", ""
			}
			if !slices.Contains(causes, cause) {
				causes, advice = append(causes, cause), append(advice, u.Consequence+remedy)
			}
		}
	}
	isInfoNamed := slices.ContainsFunc(causes, func(cause string) bool { return strings.HasPrefix(cause, "info ") })
	if s.ScriptsLackInfo && !isInfoNamed {
		causes = append(causes, "scripts cannot call info")
		advice = append(advice, "with a database, the recovery fence rises only when a host reconnects: see parley docs failover")
	}
	if len(causes) == 0 {
		return api.Finding{Check: "commands", Level: api.LevelOK, Value: "all that Parley needs are supported"}
	}
	return api.Finding{Check: "commands", Level: api.LevelWarning, Value: strings.Join(causes, "; "), Advice: strings.Join(advice, "; ")}
}

// functionsFinding is no warning, since functions only save CPU time.
func functionsFinding(s *redisbroker.ServerInfo) api.Finding {
	f := api.Finding{Check: "functions", Level: api.LevelOK, Value: "busy hosts can use Redis Functions"}
	if s.FunctionsProblem != "" {
		f.Value = "off, so jobs cost Redis more CPU: " + s.FunctionsProblem
	}
	return f
}

// evictionFinding: a server that evicts keys loses messages without a word.
func evictionFinding(s *redisbroker.ServerInfo, allowed bool) api.Finding {
	policy := s.EvictionPolicy
	f := api.Finding{Check: "eviction", Level: api.LevelOK, Value: policy}
	evictsAnyKey := false
	for _, n := range s.Nodes { // the worst of all
		evictsAnyKey = evictsAnyKey || strings.HasPrefix(n.EvictionPolicy, "allkeys-")
		if len(s.Nodes) > 1 && n.EvictionPolicy != "noeviction" && (policy == "noeviction" || policy == "") {
			policy = n.EvictionPolicy
			f.Value = policy + " at " + n.Addr
		}
	}
	onlyVolatile := strings.HasPrefix(policy, "volatile-") && !evictsAnyKey // messages have no Redis TTL
	switch {
	case policy == "":
		f.Value, f.Level, f.Advice = "unknown", api.LevelWarning, "it could not be checked: make sure that maxmemory-policy is noeviction, or grant the user +info"
	case onlyVolatile && allowed:
		f.Level, f.Advice = api.LevelWarning, "a full Redis evicts idempotency keys and heartbeats; allowed by --allow-eviction"
	case onlyVolatile:
		f.Level = api.LevelError
		f.Advice = "a full Redis evicts idempotency keys and heartbeats: set maxmemory-policy noeviction; " +
			"if the service fixes the policy, keep memory free and pass --allow-eviction"
	case policy != "noeviction" && allowed:
		f.Level, f.Advice = api.LevelWarning, "messages may be lost; allowed by --allow-eviction"
	case policy != "noeviction":
		f.Level, f.Advice = api.LevelError, "Redis may evict messages: set maxmemory-policy noeviction"
	}
	return f
}

// memoryFinding: a server without a limit is ended by its machine when memory
// is short.
func memoryFinding(s *redisbroker.ServerInfo) api.Finding {
	f := api.Finding{Check: "memory", Level: api.LevelOK, Value: fmt.Sprintf("%d MiB used, limit %d MiB", s.UsedMemory>>20, s.MaxMemory>>20)}
	switch {
	case s.MaxMemory < 0 && s.UsedMemory >= 0:
		f.Value, f.Level = fmt.Sprintf("%d MiB used, limit not reported", s.UsedMemory>>20), api.LevelWarning
		f.Advice = "hosts learn the limit only when Redis is full: state it in the Redis URL, as in ?maxmemory=250MiB"
	case s.MaxMemory < 0:
		f.Value, f.Level, f.Advice = "unknown", api.LevelWarning, "it could not be checked, so a template's plugin can fill Redis: grant the user +info"
	case s.MaxMemory == 0:
		f.Value, f.Level = fmt.Sprintf("%d MiB used, no limit", s.UsedMemory>>20), api.LevelWarning
		f.Advice = "set maxmemory below the machine's memory: at the limit Redis rejects writes, but without one it may be OOM-killed, and no template's plugin is bounded"
	default:
		if warning := memoryWarning(model.ServerMemory{Used: s.UsedMemory, Limit: s.MaxMemory}); warning != "" {
			f.Level, f.Advice = api.LevelWarning, warning+"; "+memoryAdvice
		}
	}
	return f
}

// hostMemoryFindings names the running hosts that have modules and no memory limit.
func hostMemoryFindings(hosts []model.HostReport) []api.Finding {
	f := api.Finding{Check: "host memory", Level: api.LevelWarning}
	var unlimited []string
	for _, h := range hosts {
		if slices.ContainsFunc(h.Monitors, func(m model.MonitorReport) bool { return m.DefaultBudget }) {
			unlimited = append(unlimited, h.Name)
		}
	}
	if len(unlimited) == 0 {
		return nil
	}
	f.Value = "no limit on " + someOf(unlimited)
	f.Advice = "plugins may take most of the machine's memory: set a container limit, systemd's MemoryMax, or host.memory_budget"
	return []api.Finding{f}
}

const appendOnlyAdvice = "run CONFIG SET appendonly yes on it, and then CONFIG REWRITE; without a config file, start it with --appendonly yes from now on"

// persistenceFinding: how much is lost with the server depends on when it
// writes to disk.
func persistenceFinding(s *redisbroker.ServerInfo) api.Finding {
	f := api.Finding{Check: "persistence", Level: api.LevelOK, Value: "append-only file, appendfsync " + cmp.Or(s.AppendSync, "unknown")}
	switch {
	case s.SnapshotsOnly != nil:
		f.Value, f.Level = "snapshots only, on "+someOf(s.SnapshotsOnly), api.LevelError
		f.Advice = "a crash loses accepted messages: " + appendOnlyAdvice
	case s.AppendOnly == "":
		f.Value, f.Level, f.Advice = "unknown", api.LevelWarning, "it could not be checked: the server does not report it"
	case s.AppendOnly != "yes":
		f.Value, f.Level = "no append-only file", api.LevelWarning
		f.Advice = "accepted messages are lost when Redis restarts: set appendonly yes"
		if s.AppendSync == "" { // there is no CONFIG, as on most managed services
			f.Advice = "accepted messages may be lost when Redis restarts: set appendonly yes, or for a managed service see parley docs redis-servers"
		}
		if s.Snapshots != "" {
			f.Value = "snapshots only (" + s.Snapshots + ")"
		}
	case len(s.NeedAOFRewrite) > 0:
		f.Value, f.Level = "append-only file, not rewritten since a restart of "+strings.Join(s.NeedAOFRewrite, ", "), api.LevelWarning
		f.Advice = "after a power loss, the next restart can lose or repeat messages: run BGREWRITEAOF, or grant the hosts' user +bgrewriteaof"
		if s.LacksAOFRewrite {
			f.Advice = "this server has no BGREWRITEAOF: if the restart followed a power loss, run parley audit now and after the next restart"
		}
	case s.AppendSync == "no":
		f.Level, f.Advice = api.LevelWarning, "a machine crash may lose 30 seconds of messages: set appendfsync everysec or always"
	}
	return f
}

// diskFinding: a server whose disk fails may refuse every write.
func diskFinding(s *redisbroker.ServerInfo) api.Finding {
	if s.LastWriteFailed {
		return api.Finding{Check: "disk", Level: api.LevelError, Value: "the last write to disk failed", Advice: "check the disk and the Redis log: Redis may reject writes"}
	}
	if s.AppendOnly == "" {
		return api.Finding{Check: "disk", Level: api.LevelWarning, Value: "unknown", Advice: "it could not be checked: grant the user +info"}
	}
	return api.Finding{Check: "disk", Level: api.LevelOK, Value: "the last write to disk succeeded"}
}

// clusterFinding: a Cluster must serve all slots, since the queues are spread
// over them.
func clusterFinding(s *redisbroker.ServerInfo) api.Finding {
	f := api.Finding{Check: "cluster", Level: api.LevelOK, Value: s.Mode}
	if s.Mode != "cluster" {
		return f
	}
	f.Value = "cluster, state " + cmp.Or(s.ClusterState, "unknown")
	if s.ClusterState != "ok" {
		f.Level, f.Advice = api.LevelError, "the cluster does not serve all slots: check CLUSTER INFO"
	}
	if !strings.HasPrefix(s.URL, "redis-cluster://") && !strings.HasPrefix(s.URL, "rediss-cluster://") {
		f.Level, f.Advice = api.LevelError, "use a URL of the form redis-cluster://host:port"
	}
	return f
}

// roleFinding: a replica takes no writes.
func roleFinding(s *redisbroker.ServerInfo) api.Finding {
	if s.Role != "" && s.Role != "master" {
		return api.Finding{Check: "role", Level: api.LevelError, Value: "replica", Advice: "a replica is read-only: connect to its master, or through Sentinel"}
	}
	return api.Finding{Check: "role", Level: api.LevelOK, Value: cmp.Or(s.Role, "unknown")}
}

// clockFinding: everything goes by the clock of Redis, and logs by that of the
// machine.
func clockFinding(s *redisbroker.ServerInfo) api.Finding {
	f := api.Finding{Check: "clock", Level: api.LevelOK, Value: fmt.Sprintf("%+d ms from this machine's", s.Skew.Milliseconds())}
	if s.Skew.Abs() > greatestSkew {
		f.Level, f.Advice = api.LevelWarning, "this machine's logs and traces will not match the Redis clock, which drives messages, timers, schedules and locks: synchronize the clocks"
	}
	return f
}

// latencyFinding: a host makes a round trip for each turn of a reader.
func latencyFinding(s *redisbroker.ServerInfo) api.Finding {
	f := api.Finding{Check: "latency", Level: api.LevelOK, Value: fmt.Sprintf("%v median, %v at most", s.Latency.Round(time.Microsecond), s.Slowest.Round(time.Microsecond))}
	if s.Latency > slowLatency || s.Slowest > slowestLatency {
		f.Level, f.Advice = api.LevelWarning, "run the host closer to Redis, and check SLOWLOG GET for slow commands from other clients"
	}
	return f
}

// streamFinding: Redis reads a whole node of a stream for one entry of it.
func streamFinding(s *redisbroker.ServerInfo) api.Finding {
	f := api.Finding{Check: "stream nodes", Level: api.LevelOK, Value: fmt.Sprintf("stream-node-max-bytes %d", s.StreamNodeBytes)}
	switch {
	case s.StreamNodeBytes < 0:
		f.Value = "unknown"
	case s.StreamNodeBytes == 0 || s.StreamNodeBytes > streamNodeMax:
		f.Level, f.Advice = api.LevelWarning, "large nodes make every delivery slower: set stream-node-max-bytes 4096"
	}
	return f
}

package server

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/internal/system/sleep"
)

// leastMajor is the oldest supported major version of Redis. Valkey's versions begin above it.
const leastMajor = 7

// How long Open waits while the server loads its data, unless Options says otherwise, and how often it asks.
const (
	loadingWait = time.Minute
	loadingPoll = 100 * time.Millisecond
)

// Options are the parts of redisbroker.Options that select the server and state its requirements.
type Options struct {
	URL           string
	Credentials   Credentials
	ClientName    string
	AllowEviction bool
	Loading       time.Duration
	Log           func(msg string, args ...any)
	Embedded      bool  // it is the in-process server, which persists nothing
	Line          *Line // that the client was made by; may be nil
}

// node is what one server reported about itself. Unreported fields are "".
type node struct {
	addr        string
	err         error // it could not be queried
	product     string
	version     string
	mode        string // standalone, cluster or sentinel
	role        string // master or replica
	lacks       Rights
	unsupported []string // required commands that the server does not have
	unavailable []Unavailable
	config      bool   // its user may run CONFIG GET
	policy      string // of eviction
}

// admit waits until the server answers, and rejects one that Parley cannot work on. On a Cluster it checks each master, since users
// and settings are per node. An unreachable master is skipped with a warning, as long as another answers.
func (s *Server) admit(ctx context.Context) error {
	nodes, err := s.lookAtNodes(ctx)
	if err != nil {
		return s.unreachable(ctx, err)
	}
	var away error
	for _, n := range nodes {
		if s.cluster && Infrastructure(n.err) && !isDenial(n.err) {
			away = n.err
		} else if !n.answered() {
			return s.unreachable(ctx, n.err)
		}
	}
	if !slices.ContainsFunc(nodes, node.answered) {
		return s.unreachable(ctx, away)
	}

	for _, n := range nodes {
		if !n.answered() {
			s.Log("a node of the Cluster does not answer: its version, ACL permissions and eviction policy could not be checked", "node", n.addr)
		} else if err := s.judge(&n); err != nil {
			return err
		}
	}
	return nil
}

func (n node) answered() bool { return n.err == nil }

// judge returns an error if Parley cannot work on the reachable node n.
func (s *Server) judge(n *node) error {
	at := redact(s.opt.URL)
	if s.cluster {
		at = n.addr
	}
	switch {
	case n.mode == "sentinel":
		return broker.ErrUnreachable.With("the server at %s is a Sentinel: use redis-sentinel://host:port/name-of-master in the URL", at)
	case n.mode == "cluster" && !s.cluster:
		return broker.ErrInvalid.With("the server at %s is a Cluster: use redis-cluster:// in the URL", at)
	case n.role != "" && n.role != "master":
		return broker.ErrUnreachable.With(replicaText, at)
	}

	major, _, _ := strings.Cut(n.version, ".")
	if v, err := strconv.Atoi(major); err == nil && v < leastMajor {
		return broker.ErrInvalid.With("the server at %s is %s %s: use Redis 7 or later, or Valkey", at, n.product, n.version)
	}
	if len(n.unsupported) > 0 {
		return broker.ErrRights.With("the server at %s does not support %s, which Parley needs: check rename-command, or use another server", at, strings.Join(n.unsupported, ", "))
	}
	if !n.lacks.empty() {
		return refuseRights(n.lacks, at)
	}
	switch {
	case s.opt.AllowEviction, n.policy == "noeviction", n.product == embeddedProduct:
	case n.policy == "":
		s.Log("the eviction policy could not be checked: make sure that maxmemory-policy is noeviction", "server", at)
	case strings.HasPrefix(n.policy, "volatile-"):
		const text = "Redis at %s may evict idempotency keys and heartbeats, so that work repeats: set its maxmemory-policy, which is %s, to noeviction"
		return broker.ErrEviction.With(text, at, n.policy).WithHint("; if the service fixes the policy, keep memory free and pass --allow-eviction")
	default:
		return broker.ErrEviction.With("Redis at %s may evict keys, and so lose messages: set its maxmemory-policy, which is %s, to noeviction", at, n.policy).WithHint(", or pass --allow-eviction")
	}
	return nil
}

// embeddedProduct is what the embedded server calls itself; it has no users, no memory limit and no INFO about them.
const embeddedProduct = "miniredis"

// lookAtNodes queries the server, or each master of a Cluster, in the order of their addresses.
func (s *Server) lookAtNodes(ctx context.Context) ([]node, error) {
	load := s.patientLoading()
	cc, ok := s.rdb.(*redis.ClusterClient)
	if !ok {
		n := askNode(ctx, s, s.rdb.(*redis.Client), load)
		return []node{n}, nil
	}
	var mu sync.Mutex // guards nodes
	var nodes []node
	err := load(ctx, func() error {
		return cc.ForEachMaster(ctx, func(ctx context.Context, c *redis.Client) error {
			n := askNode(ctx, s, c, load)
			mu.Lock()
			defer mu.Unlock()
			nodes = append(nodes, n)
			return nil
		})
	})
	sort.Slice(nodes, func(i, j int) bool { return nodes[i].addr < nodes[j].addr })
	if err == nil && len(nodes) == 0 {
		err = errors.New("the Cluster has no master")
	}
	return nodes, err
}

// patientLoading returns a function that retries a call while the server is loading its data. All calls share the timeout from
// Options. It logs once that it is waiting.
func (s *Server) patientLoading() func(ctx context.Context, call func() error) error {
	limit := cmp.Or(s.opt.Loading, loadingWait)
	until := time.Now().Add(limit)
	var say sync.Once
	return func(ctx context.Context, call func() error) error {
		for {
			err := call()
			if err == nil || !strings.Contains(err.Error(), "LOADING ") {
				return err
			}
			say.Do(func() {
				s.Log("Redis is loading its data: waiting for it", "server", redact(s.opt.URL), "at_most", limit)
			})
			if !sleep.For(ctx, loadingPoll) || time.Now().After(until) {
				return broker.ErrUnreachable.With("Redis at %s is still loading its data after %v; try again when it has finished", redact(s.opt.URL), limit)
			}
		}
	}
}

// askNode asks one server what it is, and what its user may do.
func askNode(ctx context.Context, s *Server, c *redis.Client, load func(context.Context, func() error) error) node {
	n := node{addr: c.Options().Addr}
	can := access{s.ns, s.cluster, c.Options().DB}
	var lacks, hello *redis.Cmd
	n.err = load(ctx, func() error {
		lacks = can.question(ctx)
		hello = redis.NewCmd(ctx, "hello", c.Options().Protocol)
		_, _ = c.Pipelined(ctx, func(pipe redis.Pipeliner) error { return pipe.BatchProcess(ctx, hello, lacks) })
		if err := lacks.Err(); !IsNil(err) && failureOf(err) == refusedForUs && !isDenial(err) {
			// Some managed services reject a script without keys. A key is the fallback since it selects the node and needs a permission.
			lacks = can.question(ctx, s.ns.Key("version"))
			_ = s.rdb.Process(ctx, lacks)
		}
		if err := lacks.Err(); !IsNil(err) {
			return err
		}
		return nil
	})
	said := helloFields(hello)
	n.product, n.version, n.mode, n.role = said["server"], said["version"], said["mode"], said["role"]
	if n.err != nil {
		if n.mode == "sentinel" { // a Sentinel runs no scripts, so its error is expected
			n.err = nil
		}
		return n
	}
	n.lacks, n.err = can.lacking(lacks, cmp.Or(c.Options().Username, "default"))
	n.classifyCommands()
	s.noInfo.Store(!n.has("info"))
	s.noWait.Store(!n.has("wait"))
	s.noConfig.Store(!n.config)
	s.emulated.Store(n.product == embeddedProduct)
	n.policy = n.evictionPolicy(ctx, c)
	return n
}

// helloFields reads the answer to HELLO. Some proxies do not know it.
func helloFields(cmd *redis.Cmd) map[string]string {
	said := map[string]string{}
	switch v := cmd.Val().(type) {
	case map[any]any:
		for k, x := range v {
			said[fmt.Sprint(k)] = fmt.Sprint(x)
		}
	case []any:
		for i := 0; i+1 < len(v); i += 2 {
			said[fmt.Sprint(v[i])] = fmt.Sprint(v[i+1])
		}
	}
	return said
}

// evictionPolicy reads the eviction policy with a command that the user is permitted to run, since a denied one would add an entry
// to the ACL LOG.
func (n *node) evictionPolicy(ctx context.Context, c Client) string {
	if n.has("info") {
		if policy := parseInfo(c.Info(ctx, "memory").Val())["maxmemory_policy"]; policy != "" {
			return policy
		}
	}
	if n.config {
		return c.ConfigGet(ctx, "maxmemory-policy").Val()["maxmemory-policy"]
	}
	return ""
}

// parseInfo reads the lines key:value that INFO and CLUSTER INFO answer with.
func parseInfo(text string) map[string]string {
	m := map[string]string{}
	for line := range strings.Lines(text) {
		if k, v, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			m[k] = v
		}
	}
	return m
}

// RandomName returns 65 random bits as a name. A counter on the server could give two processes the same name after the
// server lost its last writes.
func RandomName() string { return rand.Text()[:13] }

// CleanName makes a name fit for CLIENT SETNAME and for the names of readers.
func CleanName(s string) string {
	f := func(r rune) rune {
		switch {
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9', r == '.', r == '_', r == '-', r == ':', r == '@':
			return r
		}
		return '_'
	}
	if s == "" {
		return "parley"
	}
	return strings.Map(f, s)
}

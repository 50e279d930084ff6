package server

import (
	"context"
	"errors"
	"regexp"
	"strings"

	"github.com/redis/go-redis/v9"

	"parley/broker"
)

// badCredentials is what a server answers to a user or password that it does not accept, or that is missing.
var badCredentials = regexp.MustCompile(`NOAUTH|WRONGPASS|ERR invalid password|ERR AUTH |failed to authenticate|unauthenticated (multi)?bulk length`)

// undeclaredKey is how Dragonfly, by default, aborts each of our scripts.
var undeclaredKey = regexp.MustCompile(`accessing undeclared key`)

// remedies maps errors that any call can get, because of the server's kind or how it was addressed, to advice. %s is the server's URL.
var remedies = []struct {
	says *regexp.Regexp
	err  *broker.Error
	text string
}{
	{regexp.MustCompile(`READONLY|read only replica`), broker.ErrUnreachable, replicaText},
	{undeclaredKey, broker.ErrRights, "the server at %s lets scripts use only declared keys: start Dragonfly with --default_lua_flags=allow-undeclared-keys"},
	{regexp.MustCompile(`not allowed from script`), broker.ErrRights, "the server at %s does not let scripts call a command that Parley needs: see parley docs redis-servers for servers that fit"},
	{regexp.MustCompile(`MASTERDOWN`), broker.ErrUnreachable, "%s is a replica that has lost its master, and does not answer: connect to the new master, or through Sentinel (redis-sentinel://)"},
	{regexp.MustCompile(`LOADING `), broker.ErrUnreachable, "Redis at %s is loading its data: try again when it has finished"},
	{regexp.MustCompile(`DENIED .*protected mode`), broker.ErrUnreachable, "Redis at %s is in protected mode and accepts only local connections: set a password for its user, or bind it to an address that only this machine can reach"},
	{regexp.MustCompile(`DB index is out of range|invalid DB index`), broker.ErrUnreachable, "Redis at %s has no such database: use a lower database number at the end of the URL, or none"},
	{regexp.MustCompile(`SELECT is not allowed in cluster mode`), broker.ErrInvalid, "the server at %s is a Cluster, which has one database: use redis-cluster:// in the URL, without a database number"},
	{regexp.MustCompile(`^(MOVED|ASK) |CROSSSLOT`), broker.ErrInvalid, "the server at %s is a Cluster: use redis-cluster:// in the URL"},
	{regexp.MustCompile(`cluster support disabled|ERR unknown command .(CLUSTER|cluster)`), broker.ErrInvalid, "the server at %s is not a Cluster: use redis:// in the URL"},
	{regexp.MustCompile(`ERR unknown command .(SENTINEL|sentinel)`), broker.ErrInvalid, "the server at %s is not a Sentinel: use redis:// in the URL, or the addresses of Sentinels"},
	{regexp.MustCompile(`(?i)ERR unknown command .(eval|time)\b`), broker.ErrRights, "the server at %s lacks EVAL or TIME, which Parley needs: check rename-command, or use another server"},
}

// during returns the prefix that names the failed operation in an error; a connect has none.
func during(op string) string {
	if op == "connect" {
		return ""
	}
	return op + ": "
}

const replicaText = "%s is a replica, which is read-only: connect to its master, or through Sentinel (redis-sentinel://)"

// remedied returns the broker error with advice for a server error listed in remedies, or nil.
func (s *Server) remedied(op, msg string) error {
	at := redact(s.opt.URL)
	switch {
	case denial.MatchString(msg):
		return s.opt.deniedBy(op, msg)
	case badCredentials.MatchString(msg) && s.opt.Credentials.Password == "" && !strings.Contains(s.opt.URL, "@"):
		return broker.ErrUnreachable.With("%s%s requires a password: set PARLEY_REDIS to redis://[user:password@]host:port, or PARLEY_REDIS_PASSWORD", during(op), at)
	case badCredentials.MatchString(msg):
		return broker.ErrUnreachable.With("%s%s rejected the credentials: check the user in the URL, that it is enabled, and its password", during(op), at)
	}
	for _, r := range remedies {
		if r.says.MatchString(msg) && !(s.cluster && strings.HasPrefix(r.says.String(), "^(MOVED")) {
			if r.err == broker.ErrRights { // only the server's words say which command or key
				return r.err.With("%s"+r.text+" (it says: %.200s)", during(op), at, msg)
			}
			return r.err.With("%s"+r.text, during(op), at)
		}
	}
	return nil
}

// unreachable returns the error for a failed connect. If the reply was not from Redis, it probes what is listening at the address.
func (s *Server) unreachable(ctx context.Context, err error) error {
	t, perr := parseTarget(s.opt)
	if ctx.Err() != nil || errors.As(err, new(*broker.Error)) || perr != nil {
		return s.Fault("connect", err)
	}
	if t.MasterName != "" { // go-redis does not say whether a Sentinel or the master refused
		if e := unlead(ctx, t, err); e != nil {
			return e
		}
	}
	if errors.As(err, new(redis.Error)) {
		return s.Fault("connect", err)
	}
	if e := s.remedied("connect", err.Error()); e != nil { // a server reply wrapped in another error
		return e
	}
	if t.MasterName == "" {
		if text := strangers(ctx, s, t); text != "" {
			return broker.ErrUnreachable.With("%s", text)
		}
	}
	return s.Fault("connect", err)
}

// strangers names an address at which no Redis speaks the URL's protocol, and says why. It returns "" if there is none.
func strangers(ctx context.Context, s *Server, t *target) string {
	for _, addr := range t.Addrs {
		text := whoAnswers(ctx, addr, t.TLSConfig)
		switch {
		case text == "":
		case len(t.Addrs) > 1:
			return "the server at " + addr + " " + text
		default:
			return redact(s.opt.URL) + " " + text
		}
	}
	return ""
}

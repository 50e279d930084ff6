package server

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/system/sleep"
)

// Needs lists the ACL names of the commands that the scripts and the client call, each followed by sample arguments where key or
// channel access must be checked. A script whose user lacks one would stop halfway, after its first writes, so every connect
// checks all of them. A test compares the list with the scripts and the client's calls.
var Needs = []string{
	"client|setname x", "eval s 0", "evalsha s 0", "exec", "info", "multi", "ping", "scan 0", "script|load s", "time", "wait 1 1",
	"publish $channel h", "subscribe $channel",
	"del $key", "exists $key", "get $key", "incr $key", "incrby $key 1", "pexpire $key 1", "set $key v", "unlink $key",
	"hdel $key f", "hexists $key f", "hget $key f", "hgetall $key", "hincrby $key f 1", "hkeys $key", "hlen $key", "hmget $key f",
	"hrandfield $key", "hscan $key 0", "hset $key f v", "hsetnx $key f v",
	"lindex $key 0", "linsert $key before p v", "llen $key", "lpop $key", "lpush $key v", "lrange $key 0 1", "lrem $key 1 v", "rpush $key v",
	"sadd $key m", "smembers $key", "srem $key m",
	"xack $key w 1-1", "xadd $key * f v", "xclaim $key w r 0 1-1", "xdel $key 1-1", "xgroup|create $key w 0", "xgroup|delconsumer $key w r",
	"xgroup|destroy $key w", "xgroup|setid $key w 0", "xinfo|groups $key", "xinfo|stream $key", "xlen $key", "xpending $key w", "xrange $key - +",
	"xreadgroup group w r streams $key >", "xrevrange $key + -", "xsetid $key 1-1", "xtrim $key minid 0",
	"zadd $key 1 m", "zcard $key", "zcount $key 0 1", "zpopmin $key", "zrange $key 0 1", "zrangebyscore $key 0 1", "zrem $key m", "zrevrange $key 0 1",
	"zscore $key m", "zmscore $key m",
}

// ClusterNeeds are the additional commands that a Cluster client calls.
var ClusterNeeds = []string{"asking", "cluster|info", "cluster|slots", "command"}

// wished are optional commands. Without them parley doctor reports less, and says so.
var wished = []string{"config|get"}

// askRights is an ad hoc script that finds the ACL permissions that the connection's user lacks, and changes nothing. It runs a command only if that is denied,
// since the error text says what is missing: the command, the key or the channel. Each command is checked with all its arguments, because a server that looks
// for a key in a missing argument reads out of bounds. KEYS none. ARGV 1, 2: a key of the namespace, one of a queue  3: the channel, then the required commands,
// as in Needs, and the optional ones with a ? in front. Those are not run, since each denial adds an entry to the ACL LOG.
//
// RETURNS the names of denied commands (with ! in front if the server lacks them), key 1, key 2 and channel; nil if the server cannot check ACLs.
const askRights = `if not redis.acl_check_cmd then return false end
local lacks, deaf = {}, false
local function missing(name, words, k)
  local r = redis.pcall(unpack(words))
  local text = type(r) == 'table' and r.err or ''
  if string.find(text, 'channel', 1, true) then
    deaf = true
    return 'channel'
  end
  if deaf and words[1] == 'subscribe' then return 'channel' end
  if not k or not string.find(text, '%f[%w]keys?%f[%W]') or string.find(text, 'run the', 1, true) then return name end
  return 'key ' .. k
end
for i = 4, #ARGV do
  local wish, name, behind = string.match(ARGV[i], '^(%??)(%S+)(.*)$')
  local keyed = string.find(behind, ' $key', 1, true)
  for k = 1, keyed and 2 or 1 do
    local words = {}
    for w in string.gmatch(string.gsub(name, '|', ' ') .. behind, '%S+') do
      if w == '$key' then w = ARGV[k] elseif w == '$channel' then w = ARGV[3] end
      words[#words + 1] = w
    end
    local ok, allowed = pcall(redis.acl_check_cmd, unpack(words))
    if not ok then
      lacks[#lacks + 1] = '!' .. name
    elseif not allowed then
      lacks[#lacks + 1] = wish ~= '' and name or missing(name, words, keyed and k)
    end
  end
end
return lacks`

// Rights are ACL permissions that a Redis user needs or lacks.
type Rights struct {
	User     string
	Commands []string // as an ACL names them
	Keys     []string // patterns
	Channels []string
}

// userOf is the name of the user of a URL.
func userOf(t *target) string { return cmp.Or(t.Username, "default") }

// Line returns the Redis command that grants these permissions to the user.
func (r Rights) Line() string {
	words := []string{"ACL SETUSER", r.User}
	for _, c := range r.Commands {
		words = append(words, "+"+c)
	}
	for _, k := range r.Keys {
		words = append(words, "~"+k)
	}
	for _, c := range r.Channels {
		words = append(words, "&"+c)
	}
	return strings.Join(words, " ")
}

// String lists them.
func (r Rights) String() string {
	var parts []string
	for _, p := range []struct {
		noun string
		of   []string
	}{{"command", r.Commands}, {"key", r.Keys}, {"channel", r.Channels}} {
		if len(p.of) > 1 {
			p.noun += "s"
		}
		if len(p.of) > 0 {
			parts = append(parts, p.noun+" "+strings.Join(p.of, ", "))
		}
	}
	return strings.Join(parts, "; ")
}

func (r Rights) empty() bool { return len(r.Commands)+len(r.Keys)+len(r.Channels) == 0 }

// keyPattern returns the ACL pattern for all keys that begin with prefix. ACL patterns cannot contain spaces.
func keyPattern(prefix string) string { return strings.ReplaceAll(globEscape(prefix), " ", "?") + "*" }

// access describes the ACL permissions that a client of one namespace needs.
type access struct {
	ns      record.Namespace
	cluster bool
	db      int
}

// channels is the pattern of the channels of the namespace.
func (a access) channels() string { return keyPattern("parley:" + string(a.ns) + ":") }

// commands are the commands that the client calls, as in Needs.
func (a access) commands() []string {
	all := slices.Clone(Needs)
	if a.cluster {
		all = append(all, ClusterNeeds...)
	}
	if a.db != 0 {
		all = append(all, "select 1")
	}
	return all
}

// question builds the askRights call, including the optional commands.
func (a access) question(ctx context.Context, keys ...any) *redis.Cmd {
	args := slices.Concat([]any{"eval", askRights, len(keys)}, keys, []any{a.ns.Key("version"), a.ns.Prefix("") + "meta", a.ns.Channel()})
	for _, n := range a.commands() {
		if name, _, _ := strings.Cut(n, " "); mayBeDenied(name) {
			n = "?" + n
		}
		args = append(args, n)
	}
	for _, w := range wished {
		args = append(args, "?"+w+" x") // newer servers check the number of arguments
	}
	return redis.NewCmd(ctx, args...)
}

// lacking parses the reply of askRights. A server without ACL checks permits everything.
func (a access) lacking(cmd *redis.Cmd, user string) (lacks Rights, err error) {
	v, err := cmd.StringSlice()
	if IsNil(err) {
		return Rights{}, nil
	}
	lacks.User = user
	slices.Sort(v)
	for _, what := range slices.Compact(v) {
		switch what {
		case "key 1":
			lacks.Keys = append(lacks.Keys, keyPattern(a.ns.Key("")))
		case "key 2":
			lacks.Keys = append(lacks.Keys, keyPattern(a.ns.Queues()))
		case "channel":
			lacks.Channels = append(lacks.Channels, a.channels())
		default:
			lacks.Commands = append(lacks.Commands, what)
		}
	}
	return lacks, err
}

// refuseRights is the error of a user that lacks rights.
func refuseRights(lacks Rights, at string) error {
	return broker.ErrRights.With("user %s at %s lacks %s; add it: %s", lacks.User, at, lacks, lacks.Line())
}

// denial matches a server's permission errors, whose text differs between versions and inside scripts.
var denial = regexp.MustCompile(`NOPERM|The user executing the script can't`)

// deniedCommand is the command that such a text names.
var deniedCommand = regexp.MustCompile(`run the '([^']+)' command`)

// deniedBy returns the error for a permission denial, naming what is missing if msg says so.
func (o Options) deniedBy(op, msg string) error {
	user := "default"
	if t, err := parseURL(o.URL); err == nil {
		user = userOf(t)
	}
	if m := deniedCommand.FindStringSubmatch(msg); m != nil {
		return refuseRights(Rights{User: user, Commands: m[1:]}, redact(o.URL))
	}
	return broker.ErrRights.With("%s: user %s at %s: %s", op, user, redact(o.URL), msg).WithHint("; parley doctor --acl prints what it needs")
}

// isDenial reports whether a call failed for lack of a permission, or because the user or password is no longer valid.
func isDenial(err error) bool {
	return err != nil && (denial.MatchString(err.Error()) || badCredentials.MatchString(err.Error()))
}

// rightsEvery is how often WatchRights checks without a denial: a denied pub/sub notification fails no call, so it would go unnoticed.
const rightsEvery = time.Minute

// WatchRights returns an error when Redis has revoked the permissions of this client, and nil when ctx ends.
func (s *Server) WatchRights(ctx context.Context) error {
	tick := time.NewTicker(rightsEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.denied:
			if err := s.checkLogin(ctx); isDenial(err) {
				return s.Fault("authenticate", err)
			}
		case <-tick.C:
		}
		nodes, err := s.lookAtNodes(ctx)
		if isDenial(err) {
			return s.Fault("ask for rights", err)
		}
		for i := range nodes {
			n := &nodes[i]
			if isDenial(n.err) {
				return s.Fault("ask for rights", n.err)
			}
			if !n.lacks.empty() {
				return refuseRights(n.lacks, n.addr)
			}
		}
	}
}

func (s *Server) checkLogin(ctx context.Context) error {
	if s.opt.Line == nil {
		return nil
	}
	return s.opt.Line.CheckLogin(ctx)
}

// NoticeDenial notifies WatchRights if err is a permission denial.
func (s *Server) NoticeDenial(err error) {
	if isDenial(err) {
		sleep.Wake(s.denied)
	}
}

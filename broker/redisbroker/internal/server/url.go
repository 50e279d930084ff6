package server

import (
	"cmp"
	"crypto/tls"
	"errors"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"parley/broker"
)

// Forms are the supported URL forms, each with a description. Each has a TLS variant, whose scheme begins with rediss.
var Forms = [][2]string{
	{"one server", "redis://[user:password@]host:port[/db]"},
	{"a Cluster", "redis-cluster://[user:password@]host:port,host:port"},
	{"Sentinels", "redis-sentinel://[user:password@]host:port,host:port/name-of-master[?db=N]"},
}

// formOf is the form of URLs with a scheme.
func formOf(scheme string) string {
	base := strings.Replace(scheme, "rediss", "redis", 1)
	for _, f := range Forms {
		if strings.HasPrefix(f[1], base+"://") {
			return scheme + strings.TrimPrefix(f[1], base)
		}
	}
	return Forms[0][1]
}

// nameOfMaster matches the master names that Sentinel allows.
var nameOfMaster = regexp.MustCompile(`^[A-Za-z0-9._-]+$`)

// target is a parsed URL with credentials, in the form that go-redis takes.
type target struct {
	redis.UniversalOptions
	cluster  bool
	identity identity
}

// parseTarget parses the URL and credentials in opt.
func parseTarget(opt Options) (*target, error) {
	t, err := parseURL(opt.URL)
	if err != nil {
		return nil, err
	}
	c := &opt.Credentials
	t.Password = cmp.Or(c.Password, t.Password)
	if t.MasterName == "" && c.SentinelUser+c.SentinelPassword != "" {
		return nil, broker.ErrInvalid.With("a Sentinel user or password requires a Sentinel URL: use %s", formOf("redis-sentinel"))
	}
	t.SentinelUsername, t.SentinelPassword = c.SentinelUser, c.SentinelPassword
	if t.TLSConfig == nil {
		if flag := c.forTLS(); flag != "" {
			return nil, broker.ErrInvalid.With("%s is for TLS, which the URL %s does not use: change its scheme from redis to rediss", flag, redact(opt.URL))
		}
	} else if t.TLSConfig, err = c.tls(); err != nil {
		return nil, err
	}
	t.identity = identity{t.Username, t.Password, t.TLSConfig, c.SentinelUser, c.SentinelPassword}
	return t, nil
}

// parseURL parses the URL forms of Options.URL.
func parseURL(s string) (*target, error) {
	s, _ = cutSharded(s)
	s, _ = cutMaxMemory(s)
	scheme, rest, ok := strings.Cut(s, "://")
	if !ok {
		return nil, broker.ErrInvalid.With("the Redis URL does not begin with redis://: write it as redis://host:port")
	}
	if at := strings.LastIndex(rest, "@"); at >= 0 && scheme != "unix" && !isUserInfo(rest[:at]) {
		return nil, broker.ErrInvalid.With("the user or password in the Redis URL has a reserved character: percent-encode it, " +
			"as %%2F for /, %%3F for ?, %%23 for #, %%25 for %% and %%20 for a space, or put the password into PARLEY_REDIS_PASSWORD")
	}
	bad := broker.ErrInvalid.With("the Redis URL %q is not understood: use %s", redact(s), formOf(scheme))
	if option := unknownOption(rest, scheme); option != "" {
		return nil, refuseOption(option, bad)
	}
	switch scheme {
	case "redis", "rediss", "unix":
		o, err := redis.ParseURL(s)
		if err != nil {
			return nil, bad
		}
		return &target{UniversalOptions: redis.UniversalOptions{Addrs: []string{o.Addr}, DB: o.DB, Username: o.Username, Password: o.Password, TLSConfig: o.TLSConfig}}, nil
	case "redis-cluster", "rediss-cluster":
		t, path, err := parseMany(scheme, rest)
		if err != nil || path != "" {
			return nil, bad
		}
		t.cluster = true
		return t, nil
	case "redis-sentinel", "rediss-sentinel":
		t, master, err := parseMany(scheme, rest)
		if err != nil || !nameOfMaster.MatchString(master) {
			return nil, bad
		}
		t.MasterName = master
		return t, nil
	}
	return nil, bad
}

// isUserInfo reports whether a URL keeps all of text as its user and password. After a / or a #, a part of it would pass for the host.
func isUserInfo(text string) bool {
	u, err := url.Parse("redis://" + text + "@host")
	return err == nil && *u == url.URL{Scheme: "redis", User: u.User, Host: "host"}
}

// cutSharded removes a valid option sharded from a URL and returns its value. It marks a proxy that routes keys by hash tag.
func cutSharded(s string) (rest string, sharded bool) {
	return cutOption(s, "sharded", strconv.ParseBool)
}

// cutMaxMemory does the same for the option maxmemory, which states the limit of a server that reports none.
func cutMaxMemory(s string) (rest string, bytes int64) {
	return cutOption(s, "maxmemory", func(size string) (int64, error) {
		digits := strings.TrimRight(size, "MGiB")
		count, err := strconv.ParseUint(digits, 10, 24)
		bytes := int64(count) * map[string]int64{"MiB": 1 << 20, "GiB": 1 << 30}[size[len(digits):]]
		if bytes == 0 {
			err = strconv.ErrSyntax
		}
		return bytes, err
	})
}

func cutOption[T any](s, name string, parse func(string) (T, error)) (rest string, _ T) {
	front, query, _ := strings.Cut(s, "?")
	options, badQuery := url.ParseQuery(query)
	value, err := parse(options.Get(name))
	if badQuery != nil || err != nil || strings.Contains(query, "@") {
		return s, *new(T)
	}
	options.Del(name)
	return strings.TrimSuffix(front+"?"+options.Encode(), "?"), value
}

// optionName matches the names of go-redis's URL options. Anything else may be part of a password.
var optionName = regexp.MustCompile(`^[a-z_]+$`)

// unknownOption returns the first query option that Parley would ignore, or "".
func unknownOption(rest, scheme string) string {
	_, query, _ := strings.Cut(rest, "?")
	options, err := url.ParseQuery(query)
	if err != nil || strings.Contains(query, "@") {
		return "?"
	}
	for _, name := range slices.Sorted(maps.Keys(options)) {
		if name != "db" || strings.HasSuffix(scheme, "-cluster") {
			return name
		}
	}
	return ""
}

// refuseOption returns the error for an unsupported URL option, or bad if name may be part of a password.
func refuseOption(name string, bad error) error {
	switch {
	case name == "skip_verify":
		return broker.ErrInvalid.With("the Redis URL has the option skip_verify, but Parley always verifies certificates: remove it, and pass the CA certificate with --redis-ca")
	case name == "sharded":
		return broker.ErrInvalid.With("the option sharded of the Redis URL needs a boolean: write sharded=true")
	case name == "maxmemory":
		return broker.ErrInvalid.With("the option maxmemory of the Redis URL needs a whole number of MiB or GiB: write maxmemory=250MiB")
	case name == "db":
		return broker.ErrInvalid.With("the Redis URL has the option db, but a Cluster has only one database: remove it")
	case optionName.MatchString(name):
		return broker.ErrInvalid.With("the Redis URL has the option %s, which Parley does not support: remove it; only db, sharded and maxmemory are supported, and Parley manages timeouts, retries and connections itself", name)
	}
	return bad
}

// parseMany reads user:password@a:1,b:2/path?db=N.
func parseMany(scheme, rest string) (t *target, path string, err error) {
	front, query, _ := strings.Cut(rest, "?")
	at := strings.LastIndex(front, "@") + 1
	hosts, path, _ := strings.Cut(front[at:], "/")
	t = &target{UniversalOptions: redis.UniversalOptions{Addrs: strings.Split(hosts, ",")}}
	for _, a := range t.Addrs {
		u, err := url.Parse("redis://" + front[:at] + a)
		if err != nil {
			return nil, "", err
		}
		if u.Port() == "" {
			return nil, "", errNoPort // these addresses get no default port
		}
		t.Username = u.User.Username()
		t.Password, _ = u.User.Password()
	}
	if options, _ := url.ParseQuery(query); options.Has("db") {
		t.DB, err = strconv.Atoi(options.Get("db"))
	}
	if strings.HasPrefix(scheme, "rediss") {
		t.TLSConfig = &tls.Config{MinVersion: tls.VersionTLS12}
	}
	return t, path, err
}

// errNoPort is never shown to users, who see the expected URL form instead.
var errNoPort = errors.New("no port")

// harmless is the one option that is shown: another may be a password.
var harmless = regexp.MustCompile(`^db=[0-9]+$`)

// redact returns the URL without credentials. If s is not a URL, the text before :// may hold credentials too.
func redact(s string) string {
	scheme, rest, ok := strings.Cut(s, "://")
	if !ok || strings.ContainsAny(scheme, ":@") {
		return "(not a URL)"
	}
	rest = rest[strings.LastIndex(rest, "@")+1:]
	if front, query, _ := strings.Cut(rest, "?"); !harmless.MatchString(query) {
		rest = front
	}
	return scheme + "://" + rest
}

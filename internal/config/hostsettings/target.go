package hostsettings

import (
	"cmp"
	"encoding/json"
	"net/url"
	"slices"
	"strings"

	"parley/broker"
	"parley/internal/config"
)

// TopLevel is the environment of a file that has some, of which none is selected. No entry can have this name.
const TopLevel = "(top level)"

// EnvironmentOf returns "" for a file without environments, which suits any.
func EnvironmentOf(f *config.File) string {
	if len(f.Environments) == 0 {
		return ""
	}
	return cmp.Or(f.Environment, TopLevel)
}

// Decode returns the reports of the broker's HostSettings, sorted by host.
func Decode(stored map[string]string) (hosts []Report) {
	for name, text := range stored {
		var r Report
		if json.Unmarshal([]byte(text), &r) != nil {
			r = Report{}
		}
		r.Host = name
		hosts = append(hosts, r)
	}
	slices.SortFunc(hosts, func(a, b Report) int { return strings.Compare(a.Host, b.Host) })
	return hosts
}

// Target is what the running hosts say about their namespace.
type Target struct {
	Environments []string // several only if hosts started at the same time
	IsOtherRedis bool     // hosts name their Redis, and none has the expected one
}

// TargetOf sums up the hosts. redisID is that of the Redis which the caller expects, or "".
func TargetOf(hosts []Report, redisID string) (t Target) {
	var servers []string
	for _, h := range hosts {
		if h.Environment != "" && !slices.Contains(t.Environments, h.Environment) {
			t.Environments = append(t.Environments, h.Environment)
		}
		if h.Redis != "" {
			servers = append(servers, h.Redis)
		}
	}
	t.IsOtherRedis = redisID != "" && len(servers) > 0 && !slices.Contains(servers, redisID)
	return t
}

// Check rejects a command or a new host of one environment if the hosts at where have another.
func (t Target) Check(environment, where string) error {
	for _, running := range t.Environments {
		if environment == "" || environment == running {
			continue
		}
		remedy := "pass --env " + running
		if running == TopLevel {
			remedy = "leave out --env and PARLEY_ENV"
		}
		return broker.ErrInvalid.With("this is for environment %s, but the hosts of %s run environment %s; choose another target, or %s", environment, where, running, remedy)
	}
	return nil
}

// RedisID identifies the server and database of a Redis URL, whatever its user and password.
func RedisID(address string) string {
	if address == "" {
		return ""
	}
	return hash(serverOf(address))
}

// serverOf brings an address into one form: names of this machine, the default
// port and the default database.
func serverOf(address string) string {
	scheme, rest, _ := strings.Cut(address, "://")
	u, err := url.Parse(address)
	if err != nil { // several hosts
		return scheme + "://" + strings.ToLower(rest[strings.LastIndex(rest, "@")+1:])
	}
	host := strings.ToLower(u.Host)
	if u.Port() == "" && !strings.Contains(host, ",") {
		host += ":6379"
	}
	db := cmp.Or(u.Query().Get("db"), strings.Trim(u.Path, "/"), "0")
	return u.Scheme + "://" + strings.Replace(host, "localhost:", "127.0.0.1:", 1) + "/" + db
}

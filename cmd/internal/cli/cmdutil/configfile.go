package cmdutil

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"parley/host/config"
)

// origin is who said which namespace or server is meant: a flag, its twin in
// the environment, the file, or nobody.
func (s *Settings) origin(flag, flagged, inFile string) string {
	switch {
	case flagged != "" && s.FromEnv[flag]:
		return "from " + envName(flag)
	case flagged != "":
		return "from --" + flag
	case inFile != "":
		return "from the file"
	}
	return "the default"
}

// agree refuses a file that says another namespace or server than the
// environment: one of the two was meant for something else, and what is defined
// in the wrong place is hard to find. A flag is for this one command, and wins.
func (s *Settings) agree(f *config.File) error {
	if env := s.Namespace; s.FromEnv["namespace"] && f.Namespace != "" && f.Namespace != env {
		return f.Refuse(Usagef("the file is for namespace %s, and %s says %s; change one of them, or pass --namespace", f.Namespace, envName("namespace"), env), "namespace")
	}
	if env := s.Redis; s.FromEnv["redis"] && !s.isRemote() && f.Host.Redis != "" && !sameServer(f.Host.Redis, env) {
		return f.Refuse(Usagef("the file is for %s, and %s says %s; change one of them, or pass --redis", s.Secrets.Redact(f.Host.Redis), envName("redis"), s.Secrets.Redact(env)), "host", "redis")
	}
	return nil
}

// sameServer compares two addresses but for user and password, which belong
// into the environment.
func sameServer(a, b string) bool { return serverOf(a) == serverOf(b) }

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

// Load reads a configuration file and says which broker it is for.
func (s *Settings) Load(file string) (*config.File, ConnectOptions, error) {
	if file == "" {
		return nil, ConnectOptions{}, Usagef("-f FILE is missing: name the configuration file (YAML)")
	}
	f, err := config.Load(file)
	if err != nil {
		return nil, ConnectOptions{}, err
	}
	s.Secrets.AddURL(f.Host.Redis)
	if err := s.agree(f); err != nil {
		return nil, ConnectOptions{}, err
	}
	opt, err := s.ConnectOptions(f)
	return f, opt, err
}

// Where says which namespace on which server is meant, and who said so.
func (s *Settings) Where(opt ConnectOptions) string {
	return fmt.Sprintf("namespace %s (%s) on %s (%s)", opt.Namespace, opt.namespaceFrom, s.Secrets.Redact(opt.URL), opt.urlFrom)
}

// FindPlugin finds a plugin in a configuration file: the one of that name, or without one the one for a queue.
func FindPlugin(file, name, queue string) (f *config.File, i int, err error) {
	if f, err = config.Load(file); err != nil {
		return nil, 0, err
	}
	i = slices.IndexFunc(f.Plugins, func(p config.Plugin) bool { return p.Name == name || name == "" && p.Queue == queue })
	switch {
	case i >= 0:
		return f, i, nil
	case name == "":
		return nil, 0, Usagef("%s has no plugin for the queue %q", file, queue)
	}
	return nil, 0, Usagef("%s has no plugin %q", file, name)
}

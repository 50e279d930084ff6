package cli

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"parley/host/config"
)

// origin is who said which namespace or server is meant: a flag, its twin in
// the environment, the file, or nobody.
func (s *settings) origin(flag, flagged, inFile string) string {
	switch {
	case flagged != "" && s.fromEnv[flag]:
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
func (s *settings) agree(f *config.File) error {
	if env := s.namespace; s.fromEnv["namespace"] && f.Namespace != "" && f.Namespace != env {
		return f.Refuse(usage("the file is for namespace %s, and %s says %s; change one of them, or pass --namespace", f.Namespace, envName("namespace"), env), "namespace")
	}
	if env := s.redis; s.fromEnv["redis"] && f.Host.Redis != "" && !sameServer(f.Host.Redis, env) {
		return f.Refuse(usage("the file is for %s, and %s says %s; change one of them, or pass --redis", s.secrets.Redact(f.Host.Redis), envName("redis"), s.secrets.Redact(env)), "host", "redis")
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

// load reads a configuration file and says which broker it is for.
func (s *settings) load(file string) (*config.File, connectOptions, error) {
	if file == "" {
		return nil, connectOptions{}, usage("-f FILE is missing: name the configuration file (YAML)")
	}
	f, err := config.Load(file)
	if err != nil {
		return nil, connectOptions{}, err
	}
	s.secrets.AddURL(f.Host.Redis)
	if err := s.agree(f); err != nil {
		return nil, connectOptions{}, err
	}
	opt, err := s.connectOptions(f)
	return f, opt, err
}

// where says which namespace on which server is meant, and who said so.
func (s *settings) where(opt connectOptions) string {
	return fmt.Sprintf("namespace %s (%s) on %s (%s)", opt.namespace, opt.namespaceFrom, s.secrets.Redact(opt.url), opt.urlFrom)
}

package cmdutil

import (
	"fmt"

	"parley/internal/config"
	"parley/internal/config/hostsettings"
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
func sameServer(a, b string) bool { return hostsettings.RedisID(a) == hostsettings.RedisID(b) }

// ReadConfig reads a config file with the overrides of --env.
func (s *Settings) ReadConfig(file string) (*config.File, error) {
	return config.Environment(s.Environment).Load(file)
}

// Load reads a configuration file and says which broker it is for.
func (s *Settings) Load(file string) (*config.File, ConnectOptions, error) {
	if file == "" {
		return nil, ConnectOptions{}, Usagef("-f FILE is missing: name the configuration file (YAML)")
	}
	f, err := s.ReadConfig(file)
	if err != nil {
		return nil, ConnectOptions{}, err
	}
	s.Secrets.AddURL(f.Host.Redis)
	if err := s.agree(f); err != nil {
		return nil, ConnectOptions{}, err
	}
	opt, err := s.ConnectOptions(f)
	opt.environment, opt.hasFile = hostsettings.EnvironmentOf(f), true
	return f, opt, err
}

// Where says which namespace on which server is meant, and who said so.
func (s *Settings) Where(opt ConnectOptions) string {
	where := fmt.Sprintf("namespace %s (%s) on %s (%s)", opt.Namespace, opt.namespaceFrom, s.Secrets.Redact(opt.URL), opt.urlFrom)
	if opt.hostEnvironment == "" || opt.hostEnvironment == hostsettings.TopLevel {
		return where
	}
	return "environment " + opt.hostEnvironment + ", " + where
}

package cmdutil

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"parley/client"
	"parley/internal/config"
	"parley/internal/plugin/deploy"
	"parley/internal/runner/postgres"
	"parley/internal/runner/redact"
)

// secretFlags may be given by a file that the environment names, as secrets are
// handed to containers: PARLEY_REDIS_PASSWORD_FILE for PARLEY_REDIS_PASSWORD.
var secretFlags = []string{"redis", "redis-password", "redis-sentinel-password", "key-password"}

// AddAccess adds the flags that say how to get at Redis beside its address.
func (s *Settings) AddAccess(f *pflag.FlagSet) {
	a := &s.access
	f.StringVar(&a.Password, "redis-password", "", "Redis password, if the URL has none; prefer PARLEY_REDIS_PASSWORD or PARLEY_REDIS_PASSWORD_FILE")
	f.StringVar(&a.CA, "redis-ca", "", "CA certificate file for verifying Redis (default: the system's CAs)")
	f.StringVar(&a.Cert, "redis-cert", "", "client certificate file for mutual TLS")
	f.StringVar(&a.Key, "redis-key", "", "private key file of the client certificate")
	f.StringVar(&a.ServerName, "redis-server-name", "", "server name expected in the Redis certificate (default: the host in the URL)")
	f.StringVar(&a.SentinelUser, "redis-sentinel-user", "", "Sentinel user name; the Redis user is in the URL")
	f.StringVar(&a.SentinelPassword, "redis-sentinel-password", "", "Sentinel password; prefer its environment variable or a file, as for the Redis password")
}

// accessOf joins what flags and environment say with what the file does where
// they say nothing. A password in the address wins over any other.
func (s *Settings) accessOf(f *config.File, address string) (client.Credentials, error) {
	h, a := &f.Host, s.access
	path := func(p string) string {
		if p == "" {
			return ""
		}
		return f.Path(p)
	}
	a.CA, a.ServerName = cmp.Or(a.CA, path(h.RedisCA)), cmp.Or(a.ServerName, h.RedisServerName)
	if a.Cert == "" && a.Key == "" {
		a.Cert, a.Key = path(h.RedisCert), path(h.RedisKey)
	}
	a.SentinelUser = cmp.Or(a.SentinelUser, h.RedisSentinelUser)
	for _, secret := range []struct {
		to        *string
		key, file string
	}{{&a.Password, "redis_password_file", h.RedisPasswordFile}, {&a.SentinelPassword, "redis_sentinel_password_file", h.RedisSentinelPasswordFile}} {
		if *secret.to == "" && secret.file != "" {
			word, err := ReadSecret(path(secret.file))
			if err != nil {
				return a, f.Refuse(err, "host", secret.key)
			}
			*secret.to = word
		}
		s.Secrets.Add(*secret.to)
	}
	if redact.URLPassword(address) != "" {
		a.Password = ""
	}
	return a, nil
}

// maxSecretBytes is more than a password or an address has.
const maxSecretBytes = 64 << 10

// ReadSecret is the only line of a file that is not blank.
func ReadSecret(path string) (string, error) {
	text, err := config.ReadText(path, maxSecretBytes)
	if err != nil {
		return "", fmt.Errorf("the secret %s cannot be read: %w", path, err)
	}
	lines := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\r' || r == '\n' })
	if len(lines) > 1 {
		lines = slices.DeleteFunc(lines, func(line string) bool { return strings.TrimSpace(line) == "" })
	}
	if len(lines) != 1 {
		return "", fmt.Errorf("the secret %s must contain exactly one line", path)
	}
	return lines[0], nil
}

// inEnvironment is what the environment says for a flag, "" for nothing: the
// value itself or, of a secret, a file that holds it.
func (s *Settings) inEnvironment(flag string) (string, error) {
	if !slices.Contains(secretFlags, flag) {
		return s.Getenv(envName(flag)), nil
	}
	return s.valueOrFile(envName(flag))
}

func (s *Settings) valueOrFile(name string) (string, error) {
	value, path := s.Getenv(name), s.Getenv(name+"_FILE")
	switch {
	case path == "":
		return value, nil
	case value != "":
		return "", Usagef("%s and %s_FILE are both set: unset one of them", name, name)
	}
	value, err := ReadSecret(path)
	if err != nil {
		return "", Usagef("%s_FILE: %v", name, err)
	}
	return value, nil
}

// HasPasswordFile reports whether a password may come from a file, and so change while the process runs.
func (s *Settings) HasPasswordFile(f *config.File) bool {
	inFile := func(flag string) bool { return s.Getenv(envName(flag)+"_FILE") != "" }
	return f.Host.RedisPasswordFile != "" || f.Host.RedisSentinelPasswordFile != "" || slices.ContainsFunc(secretFlags, inFile)
}

// Renewed is where the broker is and how to get at it, with all secrets read
// anew that files hold.
func (s *Settings) Renewed(f *config.File) (ConnectOptions, error) {
	for flag, to := range map[string]*string{"redis": &s.Redis, "redis-password": &s.access.Password, "redis-sentinel-password": &s.access.SentinelPassword} {
		if !s.FromEnv[flag] {
			continue
		}
		value, err := s.inEnvironment(flag)
		if err != nil {
			return ConnectOptions{}, err
		}
		*to = value
	}
	return s.ConnectOptions(f)
}

// ReadSecrets returns the secrets of plugin i of the file by name, and has the console redact them.
func (s *Settings) ReadSecrets(f *config.File, i int) (map[string]string, error) {
	values, err := deploy.ReadSecrets(f, i, s.Getenv)
	for _, value := range values {
		s.Secrets.Add(value)
	}
	return values, err
}

// secretReader reads secrets of the file, and has the console redact them.
func (s *Settings) secretReader(f *config.File) func(config.Secret) (string, error) {
	return func(source config.Secret) (string, error) {
		text, err := deploy.ReadSecret(f, source, s.Getenv)
		if err == nil {
			s.Secrets.Add(text)
		}
		return text, err
	}
}

// Database returns the options of database i of the file, and has the console redact its password.
func (s *Settings) Database(f *config.File, i int, namespace string) (postgres.Options, error) {
	return deploy.DatabaseOptions(f, i, namespace, s.Getenv, &s.Secrets)
}

package deploy

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/runner/outbound"
	"parley/internal/runner/postgres"
	"parley/internal/runner/redact"
	"parley/internal/system/diskcache"
	"parley/internal/text/pemfile"
)

// Size limits of the files that a config file names.
const (
	maxSecretBytes = 64 << 10
	maxCABytes     = 4 << 20
)

// CacheDir returns the folder for modules and compiled code: the configured one, else one in the user's cache folder, else "".
func CacheDir(configured string) string {
	if configured != "" {
		return configured
	}
	dir := diskcache.DefaultDir()
	if os.MkdirAll(dir, 0o700) != nil { // as in a container with a read-only root
		return ""
	}
	return dir
}

// ReadSecrets returns the secrets of plugin i of f by name. The caller must keep the values out of its output.
func ReadSecrets(f *config.File, i int, getenv func(string) string) (map[string]string, error) {
	p := &f.Plugins[i]
	values := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(p.Secrets)) {
		value, err := ReadSecret(f, p.Secrets[name], getenv)
		if err != nil {
			return nil, f.Refuse(fmt.Errorf("the secret %s of plugin %s %w", name, p.Name, err), "plugins", i, "secrets", name)
		}
		values[name] = value
	}
	return values, nil
}

// ReadSecret reads one secret of f. The error text is phrased to follow the secret's name.
func ReadSecret(f *config.File, at config.Secret, getenv func(string) string) (string, error) {
	if at.Variable != "" {
		value := getenv(at.Variable)
		if value == "" {
			return "", fmt.Errorf("is missing: set the variable %s for this process, or in .env, which only parley dev reads", at.Variable)
		}
		return value, nil
	}
	text, err := config.ReadText(f.Path(at.File), maxSecretBytes)
	if err != nil {
		return "", fmt.Errorf("cannot be read from %s: %w", at.File, err)
	}
	value := strings.TrimRight(string(text), "\r\n")
	if value == "" {
		return "", fmt.Errorf("is missing: the file %s is empty", at.File)
	}
	return value, nil
}

// Network returns how the plugins of a file reach other services. brokers gives the addresses that they must never dial.
func Network(f *config.File, brokers func() []netip.AddrPort) (*outbound.Network, error) {
	o, n := &f.Host.Outbound, &outbound.Network{Broker: brokers, ProxyFiltersAddresses: bool(f.Host.Outbound.ProxyFiltersAddresses)}
	n.Proxy, _ = o.ProxyURL() // loading the file has validated the proxy and both network lists
	n.Allowed, _ = o.Networks()
	n.Denied, _ = o.DeniedNetworks()
	var err error
	if n.RootCAs, err = ReadCAs(f, o.CA); err != nil {
		return nil, f.Refuse(err, "host", "outbound", "ca")
	}
	return n, nil
}

// ReadCAs returns the system's CAs and those of a PEM file that f names, or nil if path is empty.
func ReadCAs(f *config.File, path string) (*x509.CertPool, error) {
	if path == "" {
		return nil, nil
	}
	pem, err := config.ReadText(f.Path(path), maxCABytes)
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", path, err)
	}
	pool, err := x509.SystemCertPool()
	if err != nil {
		pool = x509.NewCertPool()
	}
	if !pool.AppendCertsFromPEM(pemfile.Clean(pem)) {
		return nil, fmt.Errorf("%s has no certificate; it must be PEM, with a BEGIN CERTIFICATE line", path)
	}
	return pool, nil
}

// DatabaseOptions reads the URL of database i of f, registers its password with redactor, and returns the options for postgres.Open.
func DatabaseOptions(f *config.File, i int, namespace string, getenv func(string) string, redactor *redact.Redactor) (postgres.Options, error) {
	d := &f.Databases[i]
	readURL := func() (string, error) {
		url, err := ReadSecret(f, d.URL, getenv)
		if err != nil {
			return "", fmt.Errorf("the URL of database %s %w", d.Name, err)
		}
		_, password, err := postgres.LoginOf(url)
		if err != nil {
			return "", err
		}
		redactor.AddURL(url)
		redactor.Add(password)
		return url, nil
	}
	url, err := readURL()
	if err != nil {
		return postgres.Options{}, f.Refuse(err, "databases", i, "url")
	}
	opt := postgres.Options{
		Name: d.Name, URL: url, Namespace: namespace, Outbox: bool(d.Outbox), OutboxQueues: d.OutboxQueues,
		MaxConnections: orZero(d.MaxConnections), Horizon: f.Horizon(i), InboxRetention: time.Duration(orZero(d.InboxRetention)),
	}
	if info, err := os.Stat(f.Path(d.URL.File)); d.URL.File != "" && err == nil && info.Mode().IsRegular() { // a pipe can be read only once
		opt.ReadURL = readURL
	}
	return opt, nil
}

// InboxOptions returns the options of a plugin's transactions.
func InboxOptions(p *config.Plugin) postgres.InboxOptions {
	return postgres.InboxOptions{Connections: orZero(p.MaxReaders), TimeLimit: cmp.Or(time.Duration(orZero(p.Limits.Time)), guest.DefaultLimits.Time)}
}

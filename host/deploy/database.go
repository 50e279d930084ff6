package deploy

import (
	"cmp"
	"fmt"
	"os"
	"time"

	"parley/host/config"
	"parley/host/guest"
	"parley/host/postgres"
	"parley/host/redact"
)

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

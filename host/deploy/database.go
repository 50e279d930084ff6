package deploy

import (
	"fmt"
	"time"

	"parley/host/config"
	"parley/host/postgres"
	"parley/host/redact"
)

// DatabaseOptions reads the URL of database i of f, registers its password with redactor, and returns the options for postgres.Open.
func DatabaseOptions(f *config.File, i int, namespace string, getenv func(string) string, redactor *redact.Redactor) (postgres.Options, error) {
	d := &f.Databases[i]
	url, err := ReadSecret(f, d.URL, getenv)
	if err != nil {
		return postgres.Options{}, f.Refuse(fmt.Errorf("the URL of database %s %w", d.Name, err), "databases", i, "url")
	}
	_, password, err := postgres.LoginOf(url)
	if err != nil {
		return postgres.Options{}, f.Refuse(err, "databases", i, "url")
	}
	redactor.AddURL(url)
	redactor.Add(password)
	return postgres.Options{
		Name: d.Name, URL: url, Namespace: namespace, Outbox: bool(d.Outbox), OutboxQueues: d.OutboxQueues,
		MaxConnections: orZero(d.MaxConnections), Horizon: f.Horizon(i), InboxRetention: time.Duration(orZero(d.InboxRetention)),
	}, nil
}

// InboxOptions returns the options of a plugin's transactions.
func InboxOptions(p *config.Plugin) postgres.InboxOptions {
	return postgres.InboxOptions{Connections: orZero(p.MaxReaders), TimeLimit: time.Duration(orZero(p.Limits.Time))}
}

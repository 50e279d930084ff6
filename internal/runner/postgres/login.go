package postgres

import (
	"context"
	"errors"
	"sync"

	"github.com/jackc/pgx/v5"
)

// login is the last usable result of Options.ReadURL.
type login struct {
	mu        sync.Mutex
	config    *pgx.ConnConfig // nil before the first
	isFailing bool
}

// useCurrentLogin gives a new connection the current role, password and certificates. It keeps the last ones if the URL is unusable, as it
// is while its file is being written.
func (d *Database) useCurrentLogin(_ context.Context, config *pgx.ConnConfig) error {
	current, err := d.readLogin(config)
	d.login.mu.Lock()
	defer d.login.mu.Unlock()
	if err == nil {
		d.login.config = current
	} else if !d.login.isFailing {
		d.opt.Log.Warn("the database's URL was not reloaded; new connections use the last one", "error", oneLine(err))
	}
	if d.login.isFailing = err != nil; d.login.config != nil {
		*config = *d.login.config.Copy()
	}
	return nil
}

func (d *Database) readLogin(first *pgx.ConnConfig) (*pgx.ConnConfig, error) {
	url, err := d.opt.ReadURL()
	if err != nil {
		return nil, err
	}
	parsed, err := parseURL(url)
	if err != nil {
		return nil, err
	}
	current := parsed.ConnConfig
	if current.Host != first.Host || current.Port != first.Port || current.Database != first.Database { // open connections would stay with the old one
		return nil, errors.New("it names another server or database, which takes a restart")
	}
	return current, nil
}

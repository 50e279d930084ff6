package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/deploy"
	"parley/host/postgres"
)

// pingTimeout is how long a start waits to learn whether a database has its schema.
const pingTimeout = 5 * time.Second

// openDatabases gives each plugin and handler its database. A wrong schema stops the start, but an outage does not.
func (s *Server) openDatabases(ctx context.Context) error {
	f := s.opt.Config
	databases := make([]*postgres.Database, len(f.Databases))
	for i := range databases {
		var err error
		if databases[i], err = s.openDatabase(ctx, i); err != nil {
			return err
		}
	}
	s.plugins.Databases = map[string]host.Database{}
	attach := func(plugin, database string, opt postgres.InboxOptions) error {
		if database == "" {
			return nil
		}
		i, err := f.FindDatabase(database)
		if err != nil {
			return invalid("handler %s: %v", plugin, err)
		}
		s.plugins.Databases[plugin], err = databases[i].Inbox(opt)
		return err
	}
	var failed error
	for i := range f.Plugins {
		p := &f.Plugins[i]
		failed = errors.Join(failed, attach(p.Name, p.Database(), deploy.InboxOptions(p)))
	}
	for _, h := range s.opt.Handlers {
		failed = errors.Join(failed, attach(h.name(), h.Database, postgres.InboxOptions{Connections: h.Concurrency, TimeLimit: h.Timeout, Native: true}))
	}
	return failed
}

func (s *Server) openDatabase(ctx context.Context, i int) (*postgres.Database, error) {
	opt, err := deploy.DatabaseOptions(s.opt.Config, i, s.broker.Namespace(), s.opt.Getenv, s.opt.Redactor)
	if err != nil {
		return nil, err
	}
	opt.Log = s.log
	db, err := postgres.Open(s.broker, opt)
	if err != nil {
		return nil, err
	}
	s.tasks = append(s.tasks, db.Run)
	s.onClose(func(context.Context) {
		if !s.abandoned { // closing would wait for the abandoned attempts
			db.Close()
		}
	})
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	switch err := db.Ping(ctx); {
	case errors.Is(err, broker.ErrDatabaseSchema):
		return nil, fmt.Errorf("database %s: %w", opt.Name, err)
	case err != nil:
		s.log.Warn("the database is unavailable; messages of its plugins are postponed", slog.String("database", opt.Name), slog.String("error", s.opt.Redactor.Redact(err.Error())))
	}
	return db, nil
}

package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/plugin/deploy"
	"parley/internal/runner/postgres"
)

// pingTimeout is how long a start waits to learn whether a database has its schema.
const pingTimeout = 5 * time.Second

// openDatabases gives each plugin and handler its database. A wrong schema stops the start, but an outage does not.
func (s *Server) openDatabases(ctx context.Context) error {
	f := s.opt.Config
	s.tasks = append(s.tasks, s.reviewFences) // also without a database, since the last one may have been removed
	for i := range f.Databases {
		db, err := s.openDatabase(ctx, i)
		if err != nil {
			return err
		}
		s.databases = append(s.databases, db)
	}
	s.plugins.Databases = map[string]host.Database{}
	if err := s.openInboxes(s.resources.current, s.plugins.Databases); err != nil {
		return err
	}
	for _, h := range s.opt.Handlers {
		if h.Database == "" {
			continue
		}
		opt := postgres.InboxOptions{Connections: h.Concurrency, TimeLimit: h.Timeout, Native: true}
		inbox, err := s.openInbox(h.name(), h.Database, opt, h.Queue, []string{"*"}) // Go code needs no grant
		if err != nil {
			return err
		}
		s.plugins.Databases[h.name()] = inbox
	}
	return nil
}

// openInboxes gives an inbox to each plugin of set that has a database, and adds it to byPlugin.
func (s *Server) openInboxes(set *resourceSet, byPlugin map[string]host.Database) (err error) {
	for i := range set.file.Plugins {
		p := &set.file.Plugins[i]
		own := set.plugins[p.Name]
		if own == nil && s.opt.ManualModules { // its module comes later, and the inbox closes with the database
			own = new(pluginResources)
		}
		if own == nil || p.Database() == "" {
			continue
		}
		if own.inbox, err = s.openInbox(p.Name, p.Database(), deploy.InboxOptions(p), p.Queue, grantedTargets(p)); err != nil {
			return err
		}
		byPlugin[p.Name] = own.inbox
	}
	return nil
}

// grantedTargets returns the queues and topics that a plugin may send or signal to. Its manifest is no bound, since a deploy can widen that.
func grantedTargets(p *config.Plugin) (targets []string) {
	granted := make([]guest.Capability, len(p.Capabilities))
	for i, c := range p.Capabilities {
		granted[i] = guest.Capability(c)
	}
	for _, c := range guest.Unlisted(granted) {
		for _, kind := range []guest.Capability{guest.ToQueue, guest.ToTopic, guest.ToSignal} {
			if target, isOfKind := strings.CutPrefix(string(c), string(kind)); isOfKind {
				targets = append(targets, target)
			}
		}
	}
	return targets
}

func (s *Server) openInbox(plugin, database string, opt postgres.InboxOptions, path string, targets []string) (*postgres.Inbox, error) {
	i, err := s.opt.Config.FindDatabase(database)
	if err != nil {
		return nil, invalid("handler %s: %v", plugin, err)
	}
	return s.databases[i].ConfinedInbox(opt, broker.ParsePath(path).Entity, targets), nil
}

func (s *Server) openDatabase(ctx context.Context, i int) (*postgres.Database, error) {
	opt, err := deploy.DatabaseOptions(s.opt.Config, i, s.broker.Namespace(), s.opt.Getenv, s.opt.Redactor)
	if err != nil {
		return nil, err
	}
	opt.Log = s.log
	var db *postgres.Database
	if fixture := s.opt.DatabaseFixture; fixture != nil {
		db, err = fixture.Open(ctx, s.broker, opt, s.opt.Config.HasHistoryIn(opt.Name))
	} else {
		db, err = postgres.Open(s.broker, opt)
	}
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
	return db, s.copyHistory(ctx, db, opt.Horizon)
}

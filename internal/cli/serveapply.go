package cli

import (
	"context"
	"log/slog"

	"parley/broker"
	"parley/internal/english"
)

// apply applies the file of a host that starts, and says what that altered:
// another host may run with other settings. What a higher revision has set is
// left alone, so that a host with an old file can start again in the middle of
// a change.
func (s *server) apply(ctx context.Context, c *connection) error {
	if s.noApply {
		return nil
	}
	defs, err := c.Admin.ResolveDefinitions(ctx, s.file)
	if err != nil {
		return err
	}
	for _, text := range s.file.Warnings() {
		s.log.Warn(text)
	}
	defs.Origin.Yield = true
	changes, err := c.admin.Apply(ctx, defs, false)
	if err != nil {
		return err
	}
	created := 0
	for _, ch := range changes {
		r := broker.Ref{Kind: broker.EntityKind(ch.Kind), Name: ch.Name}.String()
		switch ch.Action {
		case broker.ActionCreate:
			created++
		case broker.ActionAlter:
			s.log.Warn("the config file updated "+r, slog.String("change", ch.Detail))
		case broker.ActionKeep:
			s.log.Warn("the config file did not update "+r, slog.String("reason", ch.Detail))
		}
	}
	if created > 0 {
		s.log.Info("the config file created " + english.Plural(created, "definition"))
	}
	return nil
}

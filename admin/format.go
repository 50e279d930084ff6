package admin

import (
	"context"
	"fmt"

	"parley/api"
	"parley/broker/redisbroker"
)

// UpgradeFormat raises the namespace to the latest storage format and returns the change, or none if it has that format. This cannot be
// undone, and older releases then fail to open the namespace. While an older host is live it returns broker.ErrFormat; a dry run
// names the host in the change instead.
func (a *Admin) UpgradeFormat(ctx context.Context, dryRun bool) ([]api.Change, error) {
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return nil, err
	}
	return changesResult(a.broker.UpgradeFormat(ctx, dryRun))
}

// formatFindings suggests the upgrade. An earlier format is no fault, since it is what allows a downgrade.
func formatFindings(s *redisbroker.ServerInfo) []api.Finding {
	if s.Format == 0 {
		return nil
	}
	f := api.Finding{Check: "storage format", Level: api.LevelOK, Value: fmt.Sprint(s.Format)}
	switch {
	case s.Format < s.LatestFormat:
		f.Advice = fmt.Sprintf("format %d delivers plain messages faster: set storage_format: %[1]d in the config file, or run parley upgrade-format, once you no longer need an older release", s.LatestFormat)
	case s.Format > s.LatestFormat:
		f.Level, f.Advice = api.LevelWarning, fmt.Sprintf("this build supports formats up to %d and cannot open the namespace: use a newer one", s.LatestFormat)
	}
	return []api.Finding{f}
}

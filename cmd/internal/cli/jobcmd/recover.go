package jobcmd

import (
	"context"
	"maps"
	"slices"
	"strings"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/server/remote"
	"parley/internal/text/english"
)

// confirmRecovery shows the plan of job upgrade --recover, and asks. If no job would move, it asks nothing and makes req a dry run.
func (g commands) confirmRecovery(ctx context.Context, a *remote.UseCases, req *api.UpgradeRequest, configFile string, sure *cmdutil.Confirmation) error {
	moving, jobsByCall := 0, map[string]int{}
	req.DryRun = true
	err := g.upgradeJobs(ctx, a, *req, configFile, func(u api.JobUpgrade) error {
		if u.Outcome != api.UpgradeStays {
			moving++
		}
		if u.Dropped != "" {
			jobsByCall[u.Dropped]++
		}
		return nil
	})
	if err != nil || moving == 0 {
		return err
	}
	req.DryRun = false
	plan := "moves " + english.Plural(moving, "job") + " of " + req.Queue + " to the deployed version, and retries those that are failing"
	var drops []string
	for _, call := range slices.Sorted(maps.Keys(jobsByCall)) {
		drops = append(drops, call+" from "+english.Plural(jobsByCall[call], "job"))
	}
	if len(drops) > 0 {
		plan += "; it drops these calls, which never completed: " + strings.Join(drops, "; ")
	}
	if err := sure.Require(plan); err != nil {
		return err
	}
	return sure.Ask("%s", plan)
}

package admin

import (
	"cmp"
	"context"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/text/english"
)

// RollBackRelease returns the plugins of the latest release to their versions before it, in one step, and waits for the hosts. If a later deploy
// is on trial or has failed, it only ends that one's trials, unless req names the release.
func (a *Admin) RollBackRelease(ctx context.Context, req api.ReleaseRollbackRequest) (api.Release, error) {
	r, isDecided := api.Release{ID: req.Release}, req.Release != ""
	isTriedLater := func(e pluginEntry) bool {
		v, isKept := e.Version(cmp.Or(e.OnTrial(), e.Unpromoted, cmp.Or(e.GivenUp, &model.GivenUp{}).Digest))
		return isKept && releaseID(v.Time) > r.ID
	}
	before, after, err := a.changeTogether(ctx, req.Plugins, func(entries []pluginEntry, changed map[string]model.Deployment) (err error) {
		latest := latestRelease(entries)
		if !isDecided { // only once, so that a retry cannot go back further
			r.ID, isDecided = latest, true
			if slices.ContainsFunc(entries, isTriedLater) {
				r.Status = api.RolloutTrialEnded
			}
		}
		isOfRelease := func(e pluginEntry) bool {
			return slices.ContainsFunc(e.History, func(v model.DeployedVersion) bool { return v.Release == r.ID })
		}
		if req.Release != "" && !slices.ContainsFunc(entries, isOfRelease) {
			return broker.ErrUnknownModule.With("these plugins have no such release as %.40q; parley plugin history shows the ids", r.ID)
		}
		if latest > r.ID {
			return broker.ErrDeployedMeanwhile.With("the latest release is %s, and only that one can be taken back", latest)
		}
		if r.Status != api.RolloutTrialEnded {
			r.Remains, err = takeBack(r.ID, entries, changed)
			return err
		}
		for _, e := range entries {
			if e.OnTrial() != "" && isTriedLater(e) {
				changed[e.Plugin], _ = e.RollBack("") // it only ends the trial
			}
		}
		return nil
	})
	if err != nil {
		return api.Release{}, err
	}
	if r.Status == api.RolloutTrialEnded && r.ID != "" {
		r.Remains = []string{"release " + r.ID + ", because a later deploy was not promoted; to take it back, run " + english.Command("rollback %s", r.ID)}
	}
	r.Remains = append(r.Remains, "queues and other definitions, the hosts' config files, and all that the code has committed")
	r, err = a.awaitRelease(ctx, r, before, after, api.RolloutRolledBack, req.Wait)
	for _, e := range after {
		r.Warnings = append(r.Warnings, a.stayingChildWarnings(ctx, &e.Deployment, req.Wait)...)
	}
	return r, err
}

// takeBack puts the plugins of a release into changed, each with its version before that. It describes those that have none.
func takeBack(release string, entries []pluginEntry, changed map[string]model.Deployment) (remains []string, err error) {
	canGoBack, found, size := false, 0, 0
	for _, e := range entries {
		i := slices.IndexFunc(e.History, func(v model.DeployedVersion) bool { return v.Release == release })
		if i < 0 || release == "" {
			continue
		}
		v := e.History[i]
		canGoBack, found, size = canGoBack || v.Before != "", found+1, v.ReleaseSize
		switch {
		case v.Before == "":
			remains = append(remains, "plugin "+e.Plugin+", which has no earlier version")
		case e.Digest == v.Digest:
			to, err := e.RollBack(v.Before)
			if err != nil {
				return nil, err
			}
			// A version that a later release brought back has that one's predecessor, so a further rollback would mix releases.
			if k := slices.IndexFunc(to.History, func(v model.DeployedVersion) bool { return v.Digest == to.Digest }); to.History[k].Release > release {
				to.History[k].Before = ""
			}
			changed[e.Plugin] = to
		case e.Digest != v.Before:
			return nil, broker.ErrDeployedMeanwhile.With("plugin %s has changed since release %s; take that back with parley plugin rollback first", e.Plugin, release)
		}
	}
	if !canGoBack {
		return nil, broker.ErrUnknownModule.With("these plugins have no such release, or no version before it; see parley plugin history, and use parley plugin rollback --to")
	}
	if found < size { // a later deploy of a module takes over its entry in the history
		return nil, broker.ErrUnknownModule.With("release %s changed %d plugins, but the histories of this file's show only %d; deploy the earlier commit instead", release, size, found)
	}
	return remains, nil
}

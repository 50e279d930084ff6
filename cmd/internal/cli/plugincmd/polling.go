package plugincmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/model"
	"parley/internal/plugin/deploy"
	"parley/internal/server/remote"
	"parley/internal/system/sleep"
)

const rolloutPollInterval = 500 * time.Millisecond

// storePolls is how often a change whose answer was lost is looked for.
const storePolls = 10

// rollouts changes the versions of plugins. If an answer is lost, as when a proxy ends a slow response, it polls for the outcome.
// It never repeats a change.
type rollouts struct{ *remote.UseCases }

func rolloutsOf(c *cmdutil.Link) rollouts { return rollouts{c.Admin} }

// versionChange is a deploy, a promotion or a rollback.
type versionChange struct {
	plugin   string
	wait     time.Duration
	progress func(api.RolloutProgress) // may be nil
	send     func() (api.Rollout, error)
	// find returns the version that the change has hosts run or try, and the status of its result. They are "" if it has not been made.
	find func(before, now *api.Plugin) (digest, status string)
}

// onTrial returns the digest of a plugin's canary or shadow, or "".
func onTrial(p *api.Plugin) string {
	if p.Trial == nil || p.Trial.Status == api.TrialAborted {
		return ""
	}
	return p.Trial.SHA256
}

func (r rollouts) deploy(ctx context.Context, req api.DeployRequest, progress func(api.RolloutProgress)) (api.Rollout, error) {
	send := func() (api.Rollout, error) { return r.DeployPlugin(ctx, req, progress) }
	return r.change(ctx, versionChange{req.Plugin, req.Wait, progress, send, func(before, now *api.Plugin) (string, string) {
		digest := deploy.Digest(req.Module)
		isTried := req.IsTrial() && onTrial(now) == digest && now.Trial.Share == req.Canary
		isAborted := func(p *api.Plugin) bool { return p.Trial != nil && p.Trial.SHA256 == digest && onTrial(p) == "" }
		switch {
		case now.SHA256 == digest && before.SHA256 == digest:
			return digest, api.RolloutUnchanged
		case now.SHA256 == digest, isTried, isAborted(now) && !isAborted(before):
			return digest, api.RolloutDeployed
		}
		return "", ""
	}})
}

func (r rollouts) promote(ctx context.Context, req api.PromoteRequest, progress func(api.RolloutProgress)) (api.Rollout, error) {
	send := func() (api.Rollout, error) { return r.PromotePlugin(ctx, req, progress) }
	return r.change(ctx, versionChange{req.Plugin, req.Wait, progress, send, func(before, now *api.Plugin) (string, string) {
		if now.SHA256 != onTrial(before) {
			return "", ""
		}
		return now.SHA256, api.RolloutDeployed
	}})
}

func (r rollouts) rollBack(ctx context.Context, req api.RollbackRequest, progress func(api.RolloutProgress)) (api.Rollout, error) {
	send := func() (api.Rollout, error) { return r.RollBackPlugin(ctx, req, progress) }
	return r.change(ctx, versionChange{req.Plugin, req.Wait, progress, send, func(before, now *api.Plugin) (string, string) {
		isEarlier := !now.Deployed.Time().After(before.Deployed.Time()) // and so not another command's deploy
		switch {
		case onTrial(now) != "" || !strings.HasPrefix(now.SHA256, strings.ToLower(req.To)):
		case now.SHA256 == before.SHA256 && before.Trial != nil:
			return now.SHA256, api.RolloutTrialEnded
		case now.SHA256 != before.SHA256 && (isEarlier || req.To != ""):
			return now.SHA256, api.RolloutRolledBack
		}
		return "", ""
	}})
}

func (r rollouts) state(ctx context.Context, plugin string) (*api.Plugin, error) {
	page, err := r.SearchPlugins(ctx, api.PluginQuery{Name: plugin})
	if i := slices.IndexFunc(page.Plugins, func(p api.Plugin) bool { return p.Plugin == plugin }); i >= 0 {
		return &page.Plugins[i], nil
	}
	return &api.Plugin{}, err
}

func (r rollouts) change(ctx context.Context, c versionChange) (api.Rollout, error) {
	before, unread := r.state(ctx, c.plugin)
	deadline := time.NewTimer(c.wait)
	defer deadline.Stop()
	result, lost := c.send()
	if lost == nil || unread != nil || broker.KindOf(lost) != broker.ErrorOutcomeUnknown {
		return result, lost
	}
	for polls := 0; polls < storePolls && sleep.For(ctx, rolloutPollInterval); polls++ {
		now, err := r.state(ctx, c.plugin)
		digest, status := c.find(before, now)
		if err != nil || digest == "" {
			continue
		}
		result, err = r.awaitHosts(ctx, &c, digest, deadline)
		if d := result.Deployed; d != nil {
			if d.Before = before.SHA256; d.Status != api.RolloutRefused {
				d.Status = status
			}
		}
		return result, err
	}
	return result, lost
}

// awaitHosts keeps the same time limit as the request would have.
func (r rollouts) awaitHosts(ctx context.Context, c *versionChange, digest string, deadline *time.Timer) (api.Rollout, error) {
	for {
		result, hosts, err := r.RolloutStatus(ctx, c.plugin, digest)
		if hosts.Compiling > 0 && c.wait == api.DefaultRolloutWait {
			deadline.Reset(c.wait)
		}
		isAborted := result.Trial != nil && result.Trial.Status == api.TrialAborted
		isSettled := isAborted || hosts.Switched+len(result.Refusals) >= hosts.Hosts
		isLate := false
		select {
		case <-deadline.C:
			isLate = true
		default:
		}
		switch {
		case err != nil && (isLate || !isTemporary(err)):
			return result, fmt.Errorf("the change was made, but it is unknown whether the hosts run version %s: %w", model.ShortDigest(digest), err)
		case err == nil && (isSettled || isLate):
			return result, nil
		case c.progress != nil:
			c.progress(hosts)
		}
		if !sleep.For(ctx, rolloutPollInterval) {
			return result, ctx.Err()
		}
	}
}

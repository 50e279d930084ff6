package console

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/server/console/internal/view"
)

// rolloutWait is how long a promotion or rollback waits for the hosts before the page shows how far they are.
const rolloutWait = 5 * time.Second

type pluginPage struct {
	pluginRow
	Tab                string
	History            []api.PluginVersion
	ShownVersions      []api.PluginVersion
	FailureGroups      []failureGroup
	TroubledHosts      []api.PluginHost
	Detail             api.PluginDetail
	Charts             []view.Chart
	Workers, Instances int // of all hosts
	MaxWorkers         int // of all hosts together; each reports the same limit, unless their config files differ
	Memory             int64
	Usage              []api.PluginUsage
}

func showPlugin(v *visit, s *snapshot) error {
	name := v.Param("name")
	found, err := v.admin.SearchPlugins(v.ctx, api.PluginQuery{Name: name, Limit: 1})
	if err != nil {
		return err
	}
	p := pluginPage{Tab: cmp.Or(v.Param("tab"), "activity")}
	if p.Tab != "activity" && p.Tab != "hosts" && p.Tab != "usage" {
		return broker.ErrInvalid.With("tab must be activity, hosts or usage")
	}
	if name != "" && len(found.Plugins) > 0 {
		p.pluginRow = newPluginRow(&found.Plugins[0], s.workByPlugin()[name])
	} else if !v.Unscoped() { // others can still see what a plugin left behind
		return broker.ErrUnknownEntity.With("no host serves a plugin %q, and none was deployed", name)
	}
	// Workflows hold versions also of a plugin that was never deployed.
	if p.History, err = v.admin.PluginVersions(v.ctx, name); err != nil && !errors.Is(err, broker.ErrUnknownEntity) {
		return err
	}
	span, err := v.chartSpan()
	if err != nil {
		return err
	}
	if p.Detail, err = v.admin.Plugin(v.ctx, api.PluginRequest{Plugin: name, Span: span}); err != nil {
		return err
	}
	if p.Tab == "usage" {
		usage, err := v.admin.PluginUsage(v.ctx, api.UsageRequest{Plugin: name, From: v.Param("from"), To: v.Param("to")})
		p.Usage = usage.Days
		if err != nil {
			v.reject(err) // the form keeps its days
		}
	}
	if p.ShownVersions = p.History; v.Param("versions") != "all" {
		p.ShownVersions = versionsInUse(p.History)
	}
	p.Charts, p.FailureGroups = view.PluginCharts(&p.Detail), groupFailures(p.Detail.Failures)
	for _, h := range p.Detail.Hosts {
		p.Workers, p.Instances, p.Memory = p.Workers+h.Workers, p.Instances+h.Instances, p.Memory+h.Memory
		p.MaxWorkers = max(p.MaxWorkers, h.MaxWorkers)
		if h.Refused != "" || h.Error != "" {
			p.TroubledHosts = append(p.TroubledHosts, h)
		}
	}
	return v.render("plugin", "plugins", name, p)
}

// newestVersions is how many versions the page lists at first, besides older ones that are in use.
const newestVersions = 3

func versionsInUse(newestFirst []api.PluginVersion) (shown []api.PluginVersion) {
	for i, version := range newestFirst {
		if isIdle := version.Status == "kept" || version.Status == "aborted"; i < newestVersions || !isIdle || version.Jobs > 0 {
			shown = append(shown, version)
		}
	}
	return shown
}

// failureGroup is the failures of one version with the same error, apart from its numbers and ids.
type failureGroup struct {
	Newest  api.PluginFailure
	Earlier []api.PluginFailure
}

func groupFailures(newestFirst []api.PluginFailure) (groups []failureGroup) {
	places := map[[3]string]int{}
	for _, f := range newestFirst {
		cause := f.Cause()
		if i, isKnown := places[cause]; isKnown {
			groups[i].Earlier = append(groups[i].Earlier, f)
		} else {
			places[cause], groups = len(groups), append(groups, failureGroup{Newest: f})
		}
	}
	return groups
}

// seenState is the deployment that the form's page showed. Sending it along makes a repeated click fail instead of acting again.
func (v *visit) seenState() *api.PluginState {
	return &api.PluginState{SHA256: v.Param("stable"), Trial: v.Param("trial")}
}

func promotePlugin(v *visit) error {
	return v.finishRollout(v.admin.PromotePlugin(v.ctx, api.PromoteRequest{Plugin: v.Param("name"), Seen: v.seenState(), Wait: rolloutWait}, nil))
}

func rollBackPlugin(v *visit) error {
	req := api.RollbackRequest{Plugin: v.Param("name"), To: v.Param("to"), Seen: v.seenState(), Wait: rolloutWait}
	return v.finishRollout(v.admin.RollBackPlugin(v.ctx, req, nil))
}

func (v *visit) finishRollout(result api.Rollout, err error) error {
	if err != nil {
		return err
	}
	d := result.Deployed
	text := fmt.Sprintf("Version %s is the stable version.", model.ShortDigest(d.SHA256))
	if d.Status == api.RolloutTrialEnded {
		text = fmt.Sprintf("The trial has ended. Version %s handles all work.", model.ShortDigest(d.SHA256))
	}
	if result.Incomplete != "" {
		text += " Not every host has switched: see the tab of its hosts."
	}
	for _, warning := range result.Warnings {
		text += " " + capitalized(warning) + "."
	}
	return v.done(v.url("plugin", "name", d.Plugin), text)
}

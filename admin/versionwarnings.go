package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/host/guest"
	"parley/internal/diagnose/stranded"
	"parley/internal/model"
	"parley/internal/text/english"
)

// These warnings follow a change that has been made. So a read that fails leaves one out, and must not report the opposite.

// notePinnedJobs counts the workflows that do not get the version that was deployed. It warns of those on withdrawn versions, and where
// a tree may run two versions.
func (a *Admin) notePinnedJobs(ctx context.Context, d *api.Deployed) (warnings []string) {
	if d.Status == api.RolloutRefused {
		return nil
	}
	deployment, _ := a.broker.Deployment(ctx, d.Plugin)
	var held []model.HeldVersion
	if deployment.Own != nil {
		held, _ = a.broker.TemplatePlugins().HeldVersions(ctx, d.Plugin)
	} else {
		held, _ = a.broker.HeldVersions(ctx)
	}
	jobs := map[string]int64{}
	for _, v := range held {
		if v.Plugin == d.Plugin && v.Digest != d.SHA256 {
			jobs[v.Queue] += v.Jobs
			d.Jobs += v.Jobs
		}
	}
	warnings = strandedJobWarnings(&deployment, held)
	if isSameCode := d.Before == d.SHA256; isSameCode {
		return warnings
	}
	return append(warnings, a.foreignChildWarnings(ctx, d.Plugin, jobs)...)
}

// strandedJobWarnings says what rollbacks and aborted canaries have left.
func strandedJobWarnings(d *model.Deployment, held []model.HeldVersion) (warnings []string) {
	for _, v := range held {
		if v.Plugin == d.Plugin && v.Jobs > 0 && stranded.IsWithdrawn(d, v.Digest) {
			warnings = append(warnings, fmt.Sprintf("the withdrawn version %s still has %s; to bring such jobs back to version %s, run %s",
				model.ShortDigest(v.Digest), english.Plural(v.Jobs, "unfinished job"), model.ShortDigest(d.Digest), english.Command("job upgrade %s --recover", v.Queue)))
		}
	}
	return warnings
}

// recentJobs is how many of a queue's jobs are searched for the queues of their parents.
const recentJobs = 100

// foreignChildWarnings names the waiting workflows whose children may be in another plugin or a worker, and so do not share their version.
// Nothing tells which children a workflow will start, so it goes by recent ones. pinned counts the plugin's workflows on older versions, by queue.
func (a *Admin) foreignChildWarnings(ctx context.Context, plugin string, pinned map[string]int64) (warnings []string) {
	hosts, _ := a.hostsOfPlugin(ctx, plugin)
	if len(hosts) == 0 {
		return nil
	}
	own := &hosts[0]
	var targets []string
	if pinned[own.Queue] > 0 {
		targets = a.otherJobQueues(ctx, own)
	}
	if len(targets) > 0 {
		warnings = append(warnings, fmt.Sprintf("%s of queue %s may start children on %s, where another plugin or a worker runs its current code; "+
			"that code must still accept what their version sends", english.Plural(pinned[own.Queue], "unfinished job"), own.Queue, foreignQueuesText(ctx, targets)))
	}
	parents := a.parentQueues(ctx, own.Queue)
	var waiting int64
	var queues []string
	for _, queue := range slices.Sorted(maps.Keys(parents)) {
		if queue == "" || queue == own.Queue {
			continue
		}
		if page, _ := a.broker.ListJobs(ctx, queue, broker.JobWaiting, "", 1); page.Counts[broker.JobWaiting] > 0 {
			waiting, queues = waiting+page.Counts[broker.JobWaiting], append(queues, queue)
		}
	}
	if waiting > 0 {
		warnings = append(warnings, fmt.Sprintf("%s of %s may start children on queue %s, which now run this version; it must still accept what they send",
			english.Plural(waiting, "waiting job"), foreignQueuesText(ctx, queues), own.Queue))
	}
	return warnings
}

// foreignQueuesText names queues of other plugins, unless the principal is limited to its own.
func foreignQueuesText(ctx context.Context, queues []string) string {
	if len(principal(ctx).Plugins) > 0 {
		return english.Plural(len(queues), "other queue")
	}
	return english.FirstFew(queues)
}

// parentQueues returns the queues whose workflows have started recent jobs of queue.
func (a *Admin) parentQueues(ctx context.Context, queue string) map[string]bool {
	recent, _ := a.broker.ListJobs(ctx, queue, "", "", recentJobs) // it may be no job queue
	parents := map[string]bool{}
	for i := range recent.Jobs {
		parents[recent.Jobs[i].ParentQueue] = true
	}
	return parents
}

// otherJobQueues returns those on which a plugin starts children.
func (a *Admin) otherJobQueues(ctx context.Context, h *pluginHost) (queues []string) {
	all, _ := a.broker.Defined(ctx)
	for i := range all.Queues {
		if q := &all.Queues[i]; q.Jobs.On() && q.Name != h.Queue && h.maySendTo(q.Name) && a.parentQueues(ctx, q.Name)[h.Queue] {
			queues = append(queues, q.Name)
		}
	}
	return queues
}

func (h *pluginHost) maySendTo(queue string) bool {
	return slices.ContainsFunc(splitLines(h.Capabilities), func(c string) bool { return guest.Capability(c).Grants(guest.ToQueue + guest.Capability(queue)) })
}

// retryWarnings says that the retry of a child takes it off its parent's version.
func (a *Admin) retryWarnings(ctx context.Context, queue string, child *broker.Job) []string {
	parent, _ := a.versionParent(ctx, queue, child)
	if parent == nil {
		return nil
	}
	byPlugin, _ := a.hostsByPluginWith(ctx, queue)
	for _, hosts := range byPlugin {
		if h := &hosts[0]; h.Queue == queue && h.Digest != parent.Version {
			return []string{fmt.Sprintf("the retry moves this job to version %s if it can, with the input that it has, but its parent stays on version %s; %s moves the whole tree",
				model.ShortDigest(h.Digest), model.ShortDigest(parent.Version), english.Command("job upgrade %s %s", queue, parent.ID))}
		}
	}
	return nil
}

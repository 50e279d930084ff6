package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/host/guest"
	"parley/internal/english"
)

// These warnings follow a change that has been made. So a read that fails leaves one out, and must not report the opposite.

// pinnedWarnings says for each queue how many workflows do not get the version that was deployed, and where a tree may run two versions.
func (a *Admin) pinnedWarnings(ctx context.Context, d *api.Deployed) (warnings []string) {
	if d.Status == api.RolloutRefused {
		return nil
	}
	held, _ := a.broker.HeldVersions(ctx)
	deployment, _ := a.broker.Deployment(ctx, d.Plugin)
	jobs, versions, hasWithdrawn := map[string]int64{}, map[string][]string{}, false
	for _, v := range held {
		if v.Plugin == d.Plugin && v.Digest != d.SHA256 && v.Jobs > 0 {
			jobs[v.Queue], versions[v.Queue] = jobs[v.Queue]+v.Jobs, append(versions[v.Queue], broker.ShortDigest(v.Digest))
			hasWithdrawn = hasWithdrawn || isWithdrawn(&deployment, v.Digest)
		}
	}
	for _, queue := range slices.Sorted(maps.Keys(jobs)) {
		warnings = append(warnings, fmt.Sprintf("other code (version %s) is still pinned by %s; parley job upgrade %s moves those that replay on version %s",
			english.FirstFew(versions[queue]), english.Plural(jobs[queue], "unfinished job"), english.ShellWord(queue), broker.ShortDigest(d.SHA256)))
	}
	if hasWithdrawn {
		warnings = append(warnings, "jobs leave a withdrawn version one by one, each when it next runs and if it replays")
	}
	return append(warnings, a.foreignChildWarnings(ctx, d.Plugin, jobs)...)
}

// recentJobs is how many of a queue's jobs are searched for the queues of their parents.
const recentJobs = 100

// foreignChildWarnings names the waiting workflows whose children may be in another plugin or a worker, and so do not share their version.
// Nothing tells which children a workflow will start, so it goes by capabilities. pinned counts the plugin's workflows on older versions, by queue.
func (a *Admin) foreignChildWarnings(ctx context.Context, plugin string, pinned map[string]int64) (warnings []string) {
	byPlugin, _ := a.hostsByPlugin(ctx)
	if len(byPlugin[plugin]) == 0 {
		return nil
	}
	own := &byPlugin[plugin][0]
	if targets := a.otherJobQueues(ctx, own); pinned[own.Queue] > 0 && len(targets) > 0 {
		warnings = append(warnings, fmt.Sprintf("%s of queue %s may start children on %s, where another plugin or a worker runs its current code; "+
			"that code must still accept what their version sends", english.Plural(pinned[own.Queue], "unfinished job"), own.Queue, foreignQueuesText(ctx, targets)))
	}
	recent, err := a.broker.ListJobs(ctx, own.Queue, "", "", recentJobs)
	if err != nil { // it is no job queue
		return warnings
	}
	parents := map[string]bool{}
	for i := range recent.Jobs { // workers and native handlers have no capabilities
		parents[recent.Jobs[i].ParentQueue] = true
	}
	for _, hosts := range byPlugin {
		parents[hosts[0].Queue] = parents[hosts[0].Queue] || hosts[0].maySendTo(own.Queue)
	}
	var waiting int64
	var queues []string
	for _, queue := range slices.Sorted(maps.Keys(parents)) {
		if !parents[queue] || queue == "" || queue == own.Queue {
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

// otherJobQueues returns those on which a plugin may start children.
func (a *Admin) otherJobQueues(ctx context.Context, h *pluginHost) (queues []string) {
	all, _ := a.broker.Defined(ctx)
	for i := range all.Queues {
		if q := &all.Queues[i]; q.Jobs.On() && q.Name != h.Queue && h.maySendTo(q.Name) {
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
	byPlugin, _ := a.hostsByPlugin(ctx)
	for _, hosts := range byPlugin {
		if h := &hosts[0]; h.Queue == queue && h.Digest != parent.Version {
			return []string{fmt.Sprintf("the retry moves this job to version %s if it can, with the input that it has, but its parent stays on version %s; parley job upgrade %s %s moves the whole tree",
				broker.ShortDigest(h.Digest), broker.ShortDigest(parent.Version), english.ShellWord(queue), english.ShellWord(parent.ID))}
		}
	}
	return nil
}

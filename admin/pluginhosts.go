package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/config/hostsettings"
	"parley/internal/diagnose/bottleneck"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/plugin/placement"
	"parley/internal/text/english"
)

// hostPollInterval is how often a rollout checks whether hosts have switched.
const hostPollInterval = 100 * time.Millisecond

// pollsPerReminder is after how many of them an idle host is asked again to try a version.
const pollsPerReminder = 10

const longestStart = 10 * time.Minute // on a busy machine, even a small module can take longer than a deploy waits

// extendableWait is the wait that begins again while a host compiles, or starts a template's plugin. Tests shorten it.
var extendableWait = api.DefaultRolloutWait

// pluginHost is one host's monitor of a plugin.
type pluginHost struct {
	name string
	model.MonitorReport

	// Of a template's plugin:
	isIdle     bool // the host has not loaded it
	isOutdated bool // it is loaded with values that have changed since
}

// pluginHosts are the hosts that serve one plugin.
type pluginHosts []pluginHost

func (a *Admin) hostsByPlugin(ctx context.Context) (map[string]pluginHosts, error) {
	reports, err := a.broker.ListHosts(ctx)
	return byPlugin(reports), err
}

func byPlugin(reports []model.HostReport) map[string]pluginHosts {
	hosts := map[string]pluginHosts{}
	for _, h := range reports {
		for _, m := range h.Monitors {
			hosts[m.Plugin] = append(hosts[m.Plugin], pluginHost{name: h.Name, MonitorReport: m})
		}
	}
	return hosts
}

// reportingHosts returns the hosts that have a plugin loaded. It reads the reports of no other plugin.
func (a *Admin) reportingHosts(ctx context.Context, plugin string) (pluginHosts, error) {
	reports, err := a.broker.Fleet().HostsOfPlugin(ctx, plugin)
	return byPlugin(reports)[plugin], err
}

// hostsOfPlugin adds the idle hosts of a template's plugin, unless enough others have tried a version that none has started.
// That is a rejected one or a shadow, which the idle ones will not try.
func (a *Admin) hostsOfPlugin(ctx context.Context, plugin string) (pluginHosts, error) {
	loaded, err := a.reportingHosts(ctx, plugin)
	if err != nil || loaded.areOfAFile() {
		return loaded, err
	}
	d, err := a.broker.Deployment(ctx, plugin)
	if err != nil {
		return loaded, err
	}
	hosts, err := loaded.withIdle(&d, func() ([]hostsettings.Report, error) { return a.hostReports(ctx) })
	v, _ := d.Version(cmp.Or(d.OnTrial(), d.Digest))
	tried := slices.DeleteFunc(slices.Clone(hosts), func(h pluginHost) bool { return h.Refused != v.Digest && h.OnTrial != v.Digest })
	if v.Unstarted && len(tried) >= placement.Provers {
		hosts = slices.DeleteFunc(hosts, func(h pluginHost) bool { return h.isIdle })
	}
	return hosts, err
}

// memoryLimit is the highest limit that a host gives the plugin, or 0 without hosts.
func (hosts pluginHosts) memoryLimit() (limit int64) {
	for _, h := range hosts {
		limit = max(limit, h.MemoryLimit)
	}
	return limit
}

// allRun reports whether there are hosts, and all of them run the version.
func (hosts pluginHosts) allRun(digest string) bool {
	return len(hosts) > 0 && !slices.ContainsFunc(hosts, func(h pluginHost) bool { return h.Digest != digest })
}

// running returns the hosts that run a version, or are starting their source.
func (hosts pluginHosts) running() pluginHosts {
	return slices.DeleteFunc(slices.Clone(hosts), func(h pluginHost) bool { return h.Digest == "" })
}

// awaitFirstDeploy reports whether there are hosts, and none runs a version. The caller knows that none is deployed.
func (hosts pluginHosts) awaitFirstDeploy() bool { return len(hosts) > 0 && len(hosts.running()) == 0 }

// awaitsFirstDeploy reports whether a host has no version to try for a plugin that cannot run.
func awaitsFirstDeploy(m *model.MonitorReport) bool {
	return m.Paused && m.Digest == "" && m.Refused == "" && m.RecessEnds.IsZero()
}

// allReject reports whether there are hosts, and none of them can run the version.
func (hosts pluginHosts) allReject(digest string) bool {
	return digest != "" && len(hosts) > 0 && !slices.ContainsFunc(hosts, func(h pluginHost) bool { return h.Refused != digest })
}

// effective is d with the version that hosts fell back to, if all of them reject the deployed one.
func (hosts pluginHosts) effective(d model.Deployment) model.Deployment {
	if !hosts.allReject(d.Digest) {
		return d
	}
	for _, h := range hosts {
		if back, err := d.RollBack(h.Digest); err == nil && h.Digest != "" {
			return back
		}
	}
	return withoutUnstarted(d)
}

// withoutUnstarted is d as it was before its deployed version, if no host has ever started that. A rollback must not lead there.
func withoutUnstarted(d model.Deployment) model.Deployment {
	switch v, _ := d.Version(d.Digest); {
	case !v.Unstarted:
	case v.Before == "":
		d.Digest = ""
	default:
		d, _ = d.RollBack(v.Before)
	}
	return d
}

func (hosts pluginHosts) versions() []api.HostVersion {
	return convert.All(hosts, func(h *pluginHost) api.HostVersion {
		return api.HostVersion{Host: h.name, SHA256: h.Digest, Refused: h.Refused, Refusal: h.Refusal, Idle: h.isIdle}
	})
}

// refusals returns the hosts that reject the version.
func (hosts pluginHosts) refusals(digest string) []api.HostVersion {
	return slices.DeleteFunc(hosts.versions(), func(h api.HostVersion) bool { return h.Refused == "" || h.Refused != digest || h.SHA256 == digest })
}

// fault returns why the host cannot handle the plugin's messages, or "". queues are the sorted names of all queues.
func (h *pluginHost) fault(queues []string) string {
	queue := broker.ParsePath(h.Queue).Entity
	if _, exists := slices.BinarySearch(queues, queue); !exists {
		return fmt.Sprintf("queue %q does not exist; create it with parley apply, or remove the plugin", queue)
	}
	return h.Recess
}

// fault returns the fault of the first host that has one.
func (hosts pluginHosts) fault(queues []string) string {
	for i := range hosts {
		if fault := hosts[i].fault(queues); fault != "" {
			return fault
		}
	}
	return ""
}

// hostWait waits for the hosts of a plugin to switch.
type hostWait struct {
	plugin   string
	timeout  time.Duration
	progress func(api.RolloutProgress)                     // may be nil
	check    func(*pluginHost) (done bool, failure string) // a host that is done with a failure will never switch
	late     string                                        // the format of the text about a slow host, with its name and the time; "": that of a deploy
}

// awaitHosts polls until every host is done. incomplete names each host that failed, and one that was too slow.
func (a *Admin) awaitHosts(ctx context.Context, w hostWait) (hosts pluginHosts, incomplete string, err error) {
	deadline := time.NewTimer(w.timeout)
	defer deadline.Stop()
	poll := time.NewTicker(hostPollInterval)
	defer poll.Stop()
	for polls := 1; ; polls++ {
		if hosts, err = a.hostsOfPlugin(ctx, w.plugin); err != nil {
			return hosts, "", err
		}
		var failures []string
		slow, cause, switched, compiling, isStarting := "", "", 0, 0, false
		for i := range hosts {
			switch done, failed := w.check(&hosts[i]); {
			case failed != "":
				failures = append(failures, failed)
			case done:
				switched++
			default:
				slow = hosts[i].name
				if hosts[i].isIdle && hosts[i].WaitsFor == bottleneck.Memory {
					cause = "; host " + slow + " has no room to load it within its memory_budget"
				}
				if hosts[i].isIdle && polls%pollsPerReminder == 0 { // it may have tried the version before this wait began
					a.broker.TemplatePlugins().Announce(ctx, w.plugin)
				}
				// A start that hangs takes as long as the default wait, and only a deploy that sees it fail withdraws the version.
				isStarting = isStarting || hosts[i].Stamp != "" && !hosts[i].isIdle && time.Duration(polls)*hostPollInterval < longestStart
				if hosts[i].Compiling {
					compiling++
				}
			}
		}
		if w.progress != nil {
			w.progress(api.RolloutProgress{Switched: switched, Hosts: len(hosts), Compiling: compiling})
		}
		if slow == "" {
			return hosts, strings.Join(failures, "; "), nil
		}
		expired := deadline.C
		if (compiling > 0 || isStarting) && w.timeout == extendableWait {
			deadline.Reset(w.timeout) // the host's limits end this
			expired = nil
		}
		select {
		case <-poll.C:
		case <-expired:
			when := "yet"
			if w.timeout > 0 {
				when = "after " + w.timeout.String()
			}
			late := fmt.Sprintf(cmp.Or(w.late, "the version is deployed, but host %s is not running it %s: check progress with parley plugin list"), slow, when)
			return hosts, strings.Join(append(failures, late+cause), "; "), nil
		case <-ctx.Done():
			return hosts, "", ctx.Err()
		}
	}
}

func rollbackAdvice(plugin string) string {
	return "; run " + english.Command("plugin rollback %s", plugin) + " to revert all hosts"
}

// awaitDeployed waits for the hosts to run the deployed version, and completes the result.
func (a *Admin) awaitDeployed(ctx context.Context, d api.Deployed, timeout time.Duration, progress func(api.RolloutProgress)) (api.Rollout, error) {
	hosts, incomplete, err := a.awaitHosts(ctx, hostWait{plugin: d.Plugin, timeout: timeout, progress: progress, check: func(h *pluginHost) (bool, string) {
		if h.Digest == "" && h.Refused == d.SHA256 {
			return true, fmt.Sprintf("host %s runs no version, since %s cannot run there: %s", h.name, model.ShortDigest(d.SHA256), h.Refusal)
		}
		if h.Digest != d.SHA256 && h.Refused == d.SHA256 {
			return true, fmt.Sprintf("host %s keeps version %s, since %s cannot run there: %s", h.name, model.ShortDigest(h.Digest), model.ShortDigest(d.SHA256), h.Refusal)
		}
		return h.Digest == d.SHA256, ""
	}})
	d.Hosts, d.Added, d.Dropped = hosts.versions(), sortedSet(d.Added), sortedSet(d.Dropped)
	if hosts.allReject(d.SHA256) {
		d.Status = api.RolloutRefused
	}
	if incomplete != "" {
		incomplete = "plugin " + d.Plugin + ": " + incomplete
	}
	refusals := hosts.refusals(d.SHA256)
	if incomplete != "" && len(refusals) > 0 && (d.Before != "" || len(hosts.running()) > 0) {
		incomplete += rollbackAdvice(d.Plugin)
	}
	if err != nil {
		err = fmt.Errorf("plugin %s: %w", d.Plugin, err)
	}
	return api.Rollout{Deployed: &d, Incomplete: incomplete, Refusals: refusals, Warnings: a.notePinnedJobs(ctx, &d)}, err
}

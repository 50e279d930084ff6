package admin

import (
	"context"
	"slices"
	"strings"

	"parley/api"
	"parley/internal/config/hostsettings"
	"parley/internal/model/convert"
)

// HostDifferences returns the revisions, grants and settings in which the config files of the running hosts differ.
func (a *Admin) HostDifferences(ctx context.Context) ([]api.HostDifference, error) {
	if err := mayRead(ctx, wholeNamespace); err != nil {
		return nil, err
	}
	reports, err := a.hostReports(ctx)
	return hostsettings.Differences(reports), err
}

// FailedReloads returns the running hosts that have rejected their config file at the last reload.
func (a *Admin) FailedReloads(ctx context.Context) ([]string, error) {
	if err := mayRead(ctx, wholeNamespace); err != nil {
		return nil, err
	}
	reports, err := a.hostReports(ctx)
	return hostsettings.FailedReloads(reports), err
}

// pluginDifferences returns a warning for each setting in which the hosts of a plugin differ.
func (a *Admin) pluginDifferences(ctx context.Context, plugin string, hosts pluginHosts) (warnings []string, err error) {
	if len(hosts) < 2 {
		return nil, nil
	}
	stored, err := a.broker.HostSettings(ctx)
	reports := hostsettings.Decode(stored)
	if hasOlderHost := slices.ContainsFunc(hosts, func(h pluginHost) bool { return stored[h.name] == "" }); hasOlderHost {
		reports = convert.All(hosts, func(h *pluginHost) hostsettings.Report {
			return hostsettings.OfGrants(h.name, plugin, splitLines(h.Capabilities))
		})
	}
	for _, d := range hostsettings.PluginDifferences(reports, plugin) {
		warnings = append(warnings, "hosts differ: "+describeDifference(d))
	}
	return warnings, err
}

func describeDifference(d api.HostDifference) string {
	values := convert.All(d.Values, func(v *api.HostValue) string { return v.Value + " on " + someOf(v.Hosts) })
	return d.Setting + " is " + strings.Join(values, "; ")
}

func differenceFindings(stored map[string]string) (findings []api.Finding) {
	hosts := hostsettings.Decode(stored)
	if failed := hostsettings.FailedReloads(hosts); len(failed) > 0 {
		findings = append(findings, api.Finding{Check: "config reload", Level: api.LevelWarning, Value: "failed on " + someOf(failed), Advice: hostsettings.ReloadAdvice})
	}
	for _, d := range hostsettings.Differences(hosts) {
		findings = append(findings, api.Finding{
			Check: "hosts differ", Level: api.LevelWarning, Value: describeDifference(d), Advice: "give them the same config file, and reload or restart them",
		})
	}
	return findings
}

package hostsettings

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"parley/api"
	"parley/internal/text/english"
)

// sharesFile reports whether two reports are of versions of one file. Several teams' files can share a namespace.
func sharesFile(a, b *Report) bool {
	if a.Name != "" && b.Name != "" {
		return a.Name == b.Name
	}
	for name := range a.Sections {
		if isReloaded(name) && b.Sections[name] != nil {
			return true
		}
	}
	return a.Path != "" && a.Path == b.Path
}

func isReloaded(section string) bool {
	return strings.HasPrefix(section, pluginPrefix) || strings.HasPrefix(section, webhookPrefix)
}

// isPerMachine reports whether a key of host is an address or a path, in which hosts differ on purpose.
func isPerMachine(key string) bool {
	return strings.HasPrefix(key, "redis") || slices.Contains([]string{"http", "cache", "api.listen", "api.tls_cert", "api.tls_key", "telemetry.prometheus"}, key)
}

// Differences compares each plugin between the hosts that run it, and all else between the hosts of one file.
func Differences(hosts []Report) (all []api.HostDifference) {
	for _, group := range byFile(hosts) {
		for _, section := range sectionNames(group...) {
			all = append(all, difference(section, group, func(h *Report) string {
				if h.Sections[section] == nil {
					return ""
				}
				return "defined"
			})...)
			if !strings.HasPrefix(section, pluginPrefix) {
				all = append(all, sectionDifferences(group, section)...)
			}
		}
	}
	for _, section := range sectionNames(hosts...) {
		if strings.HasPrefix(section, pluginPrefix) {
			all = append(all, sectionDifferences(hosts, section)...)
		}
	}
	reporting := slices.DeleteFunc(slices.Clone(hosts), func(h Report) bool { return h.Environment == "" })
	return append(difference("environment", reporting, func(h *Report) string { return h.Environment }), all...)
}

// PluginDifferences is Differences for one plugin.
func PluginDifferences(hosts []Report, plugin string) []api.HostDifference {
	return sectionDifferences(hosts, pluginPrefix+plugin)
}

func byFile(hosts []Report) (groups [][]Report) {
	for _, h := range hosts {
		if i := slices.IndexFunc(groups, func(group []Report) bool { return sharesFile(&group[0], &h) }); i >= 0 {
			groups[i] = append(groups[i], h)
		} else {
			groups = append(groups, []Report{h})
		}
	}
	return groups
}

func sectionNames(reports ...Report) []string {
	all := map[string]Section{}
	for _, r := range reports {
		maps.Copy(all, r.Sections)
	}
	return slices.Sorted(maps.Keys(all))
}

// comparableKeys returns the keys that any of the reports has in a section. A module counts only if all know theirs.
func comparableKeys(section string, reports ...Report) []string {
	all := Section{}
	for _, r := range reports {
		maps.Copy(all, r.Sections[section])
	}
	if slices.ContainsFunc(reports, func(r Report) bool { return r.Sections[section][moduleKey] == "" }) {
		delete(all, moduleKey)
	}
	return slices.Sorted(maps.Keys(all))
}

func sectionDifferences(hosts []Report, section string) (all []api.HostDifference) {
	hosts = slices.DeleteFunc(slices.Clone(hosts), func(h Report) bool { return h.Sections[section] == nil })
	for _, key := range comparableKeys(section, hosts...) {
		if section != hostSection || !isPerMachine(key) {
			all = append(all, difference(settingName(section, key), hosts, func(h *Report) string { return h.Sections[section][key] })...)
		}
	}
	return all
}

func settingName(section, key string) string {
	switch section {
	case fileSection:
		return key
	case hostSection:
		return "host." + key
	}
	return section + ": " + key
}

// difference returns nothing if all hosts have one value.
func difference(setting string, hosts []Report, valueOf func(*Report) string) []api.HostDifference {
	var values []api.HostValue
	for i := range hosts {
		value := valueOf(&hosts[i])
		at := slices.IndexFunc(values, func(v api.HostValue) bool { return v.Value == value })
		if at < 0 {
			at, values = len(values), append(values, api.HostValue{Value: value})
		}
		values[at].Hosts = append(values[at].Hosts, hosts[i].Host)
	}
	if len(values) < 2 {
		return nil
	}
	hidden := "set"
	for i, v := range values {
		if v.Value == "" {
			values[i].Value = "absent"
		} else if strings.HasPrefix(v.Value, hashPrefix) {
			values[i].Value, hidden = hidden, "set differently"
		}
	}
	return []api.HostDifference{{Setting: setting, Values: values}}
}

// ReloadAdvice follows the names of hosts whose reload has failed.
const ReloadAdvice = "the previous config keeps running, and a restart may fail; the host's log has the cause, and parley apply --dry-run --check-plugins tests a fix"

// FailedReloads returns the hosts whose last reload has failed.
func FailedReloads(hosts []Report) (names []string) {
	for _, h := range hosts {
		if h.ReloadFailed {
			names = append(names, h.Host)
		}
	}
	return names
}

// Pending describes what the running hosts lack of a file, which applying it does not change.
func Pending(file Report, hosts []Report) (lines []string) {
	type need struct{ action, changes string }
	var needs []need
	names := map[need][]string{}
	var silent []string
	for _, h := range hosts {
		if h.Sections == nil {
			silent = append(silent, h.Host)
			continue
		}
		isOwn := sharesFile(&file, &h)
		reload, restart := changes(file, h, isOwn)
		for _, n := range []need{{"reload", strings.Join(reload, "; ")}, {"restart", strings.Join(restart, "; ")}} {
			if n.changes != "" && names[n] == nil {
				needs = append(needs, n)
			}
			names[n] = append(names[n], h.Host)
		}
	}
	own := slices.DeleteFunc(slices.Clone(hosts), func(h Report) bool { return !sharesFile(&file, &h) })
	if failed := FailedReloads(own); len(failed) > 0 {
		lines = append(lines, "the last reload failed on "+hostList(failed)+": "+ReloadAdvice)
	}
	for _, n := range needs {
		lines = append(lines, fmt.Sprintf("not applied until you %s %s with this file: %s", n.action, hostList(names[n]), n.changes))
	}
	served := slices.DeleteFunc(sectionNames(file), func(section string) bool { return !isReloaded(section) })
	running := sectionNames(hosts...)
	unserved := slices.DeleteFunc(slices.Clone(served), func(section string) bool { return slices.Contains(running, section) })
	switch {
	case len(silent) > 0 && len(served) > 0:
		lines = append(lines, "the settings of "+hostList(silent)+" are unknown; changes to plugins and webhooks need a reload there")
	case len(hosts) > 0 && len(own) == 0 && len(unserved) > 0:
		lines = append(lines, "not applied until a host runs this file: "+strings.Join(unserved, "; "))
	}
	return lines
}

func hostList(names []string) string {
	return english.Plural(len(names), "host") + " (" + strings.Join(names, ", ") + ")"
}

// changes lists what file would change on a host. With the host of another file, only common plugins and webhooks count.
func changes(file, host Report, isOwn bool) (reload, restart []string) {
	for _, section := range sectionNames(file, host) {
		old, next := host.Sections[section], file.Sections[section]
		isCommon := old != nil && next != nil && isReloaded(section)
		list := &restart
		if isReloaded(section) {
			list = &reload
		}
		switch {
		case section == fileSection || !isOwn && !isCommon:
		case old == nil:
			*list = append(*list, section+" (added)")
		case next == nil:
			*list = append(*list, section+" (removed)")
		default:
			for _, key := range comparableKeys(section, file, host) {
				if old[key] != next[key] {
					*list = append(*list, settingName(section, key)+" ("+change(old[key], next[key])+")")
				}
			}
		}
	}
	return reload, restart
}

func change(old, next string) string {
	switch {
	case old == "":
		return "added"
	case next == "":
		return "removed"
	case strings.HasPrefix(old, hashPrefix):
		return "changed"
	}
	return old + " → " + next
}

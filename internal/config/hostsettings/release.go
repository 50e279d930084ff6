package hostsettings

import (
	"maps"
	"slices"
	"strings"
)

// Lacking returns what code may depend on, and file has but some host does not: a plugin, webhook or database, or a grant, secret or config key.
// Each is a path for config.File.Excerpt.
func Lacking(file Report, hosts []Report) (paths [][]string, where string) {
	var names []string
	for _, h := range hosts {
		found := len(paths)
		for _, section := range sectionNames(file) {
			kind, name, isEntry := strings.Cut(section, " ")
			if isEntry && h.Sections[section] == nil && sharesFile(&file, &h) {
				paths = append(paths, []string{kind + "s", name})
			}
			for _, key := range slices.Sorted(maps.Keys(file.Sections[section])) {
				group, item, _ := strings.Cut(strings.Replace(key, capabilityPrefix, "capabilities.", 1), ".")
				if running := h.Sections[section]; running != nil && running[key] == "" && slices.Contains([]string{"capabilities", "secrets", "config"}, group) {
					paths = append(paths, []string{kind + "s", name, group, item})
				}
			}
		}
		if len(paths) > found {
			names = append(names, h.Host)
		}
	}
	return paths, hostList(names)
}

// Narrow removes from the reports the sources, which a release replaces. For a caller that may know only some plugins, it also removes the others
// and the sections that file lacks, and hides all values. mayKnow is nil for one that may know all.
func Narrow(file Report, hosts []Report, mayKnow func(plugin string) bool) {
	for _, r := range append([]Report{file}, hosts...) {
		for name, section := range r.Sections {
			delete(section, "source")
			delete(section, moduleKey)
			if mayKnow == nil {
				continue
			}
			if plugin, isPlugin := strings.CutPrefix(name, pluginPrefix); file.Sections[name] == nil || isPlugin && !mayKnow(plugin) {
				delete(r.Sections, name)
			}
			for key, value := range section {
				section[key] = hashPrefix + value
			}
		}
	}
}

package hostsettings

import (
	"maps"
	"slices"
	"strings"
)

// QueuesLeft returns the queues on which the hosts of file run a plugin now, and on which no host would once they have reloaded.
func QueuesLeft(file Report, hosts []Report) []string {
	left, served := map[string]bool{}, servedQueues(&file)
	for i := range hosts {
		if h := &hosts[i]; sharesFile(&file, h) {
			maps.Copy(left, servedQueues(h))
		} else {
			maps.Copy(served, servedQueues(h))
		}
	}
	maps.DeleteFunc(left, func(queue string, _ bool) bool { return served[queue] })
	return slices.Sorted(maps.Keys(left))
}

// QueuesLosingGrants returns the queues of the plugins that a host grants a capability which file does not.
func QueuesLosingGrants(file Report, hosts []Report) (queues []string) {
	for _, h := range hosts {
		for name, running := range h.Sections {
			for key := range running {
				if next := file.Sections[name]; next != nil && strings.HasPrefix(key, capabilityPrefix) && next[key] == "" {
					queues = append(queues, running["queue"])
				}
			}
		}
	}
	slices.Sort(queues)
	return slices.Compact(queues)
}

func servedQueues(r *Report) map[string]bool {
	queues := map[string]bool{}
	for name, section := range r.Sections {
		if strings.HasPrefix(name, pluginPrefix) && section["queue"] != "" {
			queues[section["queue"]] = true
		}
	}
	return queues
}

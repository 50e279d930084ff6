package recovery

import (
	"slices"
	"strings"

	"parley/broker/redisbroker/internal/catalog"
	"parley/internal/model/fence"
)

// heldBy returns the queues that wait for a database: those of its handlers, and the job queues that its sends can reach. To other queues a
// receipt only adds messages, which can be as late after a host's crash.
func heldBy(scope fence.Scope, known *catalog.Known) map[string]bool {
	held, isReached := map[string]bool{}, map[string]bool{}
	var reach func(queue string)
	reach = func(queue string) {
		entry, exists := known.Queue(queue)
		if !exists || isReached[queue] {
			return
		}
		isReached[queue] = true
		held[queue] = held[queue] || entry.Settings.Jobs.On()
		reach(entry.Settings.ForwardTo)
		if entry.Settings.Topic != nil {
			for _, subscription := range known.Topics.Subscriptions(queue) {
				reach(subscription.Name)
			}
		}
	}
	for _, queue := range known.QueueNames() {
		if matchesAny(scope.Queues, queue) {
			held[queue] = true
		}
		if matchesAny(scope.Targets, queue) {
			reach(queue)
		}
	}
	return held
}

func matchesAny(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		prefix, isPrefix := strings.CutSuffix(pattern, "*")
		return pattern == name || isPrefix && strings.HasPrefix(name, prefix)
	})
}

// Package ineffective finds queue settings that are valid, but do nothing in the namespace as it is.
package ineffective

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"parley/api"
	"parley/broker"
	"parley/host/guest"
	"parley/internal/config"
)

// Lister is a use case that lists what is running.
type Lister[T any] func(context.Context) ([]T, error)

// Settings returns a warning for each such setting of f. Another file or a program can still give it an effect, so it is no mistake yet.
func Settings(ctx context.Context, f *config.File, known *broker.Definitions, hosts Lister[api.Host], workers Lister[api.Worker]) (warnings []string) {
	hasService, hasPlugin := map[string]bool{}, map[string]bool{}
	for _, s := range f.Services {
		hasService[s.Queue] = true
	}
	for _, s := range known.Services {
		hasService[s.Queue] = true
	}
	for i := range f.Plugins {
		hasPlugin[broker.EntityName(f.Plugins[i].Queue)] = true
	}
	consumed := sync.OnceValue(func() map[string]bool { return consumedQueues(ctx, hosts, workers) })
	queues := slices.Clone(f.Queues)
	for _, topic := range f.Topics {
		for _, s := range topic.Subscriptions {
			s.Name = broker.FormatSubscriptionPath(topic.Name, s.Name)
			queues = append(queues, s.Queue)
		}
	}
	for i := range queues {
		q := &queues[i]
		if q.Jobs != nil || hasService[q.Name] { // workflows and services hold dialogs, and send
			continue
		}
		if q.Retention != nil && *q.Retention {
			warnings = append(warnings, fmt.Sprintf("retention on queue %q keeps nothing, since it applies only to dialogs; give the queue a service, or remove the key", q.Name))
		}
		if q.OnFullTarget == "wait" && !hasPlugin[q.Name] && !consumed()[q.Name] {
			warnings = append(warnings, fmt.Sprintf("on_full_target on queue %q does nothing until a handler consumes that queue; it belongs on the queue that sends, not on the full one", q.Name))
		}
	}
	return append(warnings, unboundedTargets(f, queues)...)
}

// unboundedTargets warns of the queues and subscriptions without a max_size that a template grants, where on_full_target bounds nothing.
func unboundedTargets(f *config.File, queues []config.Queue) (warnings []string) {
	for i := range queues {
		q := &queues[i]
		target := guest.ToQueue + guest.Capability(q.Name)
		if topic, _, isSubscription := broker.SplitSubscription(q.Name); isSubscription {
			target = guest.ToTopic + guest.Capability(topic)
		}
		grants := func(t config.PluginTemplate) bool {
			return slices.ContainsFunc(t.Capabilities, func(grant string) bool { return guest.Capability(grant).Grants(target) })
		}
		if at := slices.IndexFunc(f.PluginTemplates, grants); at >= 0 && q.ForwardTo == "" && (q.MaxSize == nil || *q.MaxSize == 0) {
			warnings = append(warnings, fmt.Sprintf("queue %q has no max_size, so the plugins of the template %q can fill Redis through it; give it one", q.Name, f.PluginTemplates[at].Name))
		}
	}
	return warnings
}

// consumedQueues leaves out what it cannot read, since the warning is only advice.
func consumedQueues(ctx context.Context, hosts Lister[api.Host], workers Lister[api.Worker]) map[string]bool {
	queues := map[string]bool{}
	running, _ := hosts(ctx)
	for _, host := range running {
		for i := range host.Monitors {
			queues[host.Monitors[i].Name] = true
		}
	}
	polling, _ := workers(ctx)
	for _, worker := range polling {
		for _, queue := range worker.Queues {
			queues[queue] = true
		}
	}
	return queues
}

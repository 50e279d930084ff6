package cli

import (
	"parley/api"
	"parley/broker"
)

// withHandledDead puts behind each queue its dead-letter queue, when a host has
// a plugin for that: it has readers and counts of its own.
func withHandledDead(queues []api.Queue, monitors map[string][]hostMonitor) []broker.QueueInfo {
	all := make([]broker.QueueInfo, 0, len(queues))
	for i := range queues {
		q := queues[i].Info
		all = append(all, *q)
		path := broker.FormatDeadLetterPath(q.Name)
		if len(monitors[path]) == 0 {
			continue
		}
		dead := broker.QueueInfo{QueueSettings: broker.QueueSettings{Name: path}, Status: broker.QueueActive, Counts: q.DeadLetters}
		if q.Status == broker.QueueDisabled { // any other status leaves dead letters to be received (ES-4)
			dead.Status = q.Status
		}
		for k := range monitors[path] {
			dead.Readers += monitors[path][k].Slots
		}
		all = append(all, dead)
	}
	return all
}

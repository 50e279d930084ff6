package redisbroker

import "parley/broker/redisbroker/internal/jobs"

// The types of JobHistory. They are for the packages admin and server, and their methods may change.
type (
	// ArchivedJob is a finished job on its way to or from the history.
	ArchivedJob = jobs.Archived
	// HistorySearch is a search of Redis and the history.
	HistorySearch = jobs.Search
)

// JobHistory copies, finds, reruns and forgets finished jobs. Its type is internal: a Go program uses package admin.
func (b *Broker) JobHistory() *jobs.Jobs { return b.jobs }

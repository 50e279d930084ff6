package model

import (
	"time"

	"parley/broker"
)

// Measures is a snapshot of a namespace's metrics.
type Measures struct {
	Queues  []QueueMeasures
	Hosts   int            // that publish queue monitors
	Servers []ServerMemory // the server, or each master of a Cluster

	HostDifferences int // settings in which the config files of hosts differ; a host fills it in

	Databases []DatabaseReport
	// Masters says of each master of a Cluster, by address, whether it answers and accepts writes.
	Masters map[string]bool
}

// QueueMeasures is a queue's summary plus the metrics that only Measure reports.
type QueueMeasures struct {
	broker.QueueInfo           // as EachQueue has it, and DeadReasons with at most MaxMeasuredReasons, then one named "other" for the rest
	Arrived          int64     // sequence numbers ever assigned; a scheduled message gets a second one when it is due
	Armed            int64     // pending conversation timers, schedules and scheduled messages
	Late             int64     // those of Armed that are overdue by LateAfter or more
	OldestDead       time.Time // when the oldest dead letter was dead-lettered; zero: there is none

	UnsentRuns map[string]int64 // of its schedules, ever: "skipped" and "missed"; nil without schedules or such runs

	JobCounts map[broker.JobStatus]int64 // nil unless it is a job queue
	Monitors  []MonitorReport            // of all hosts; nil if no message is ready, locked or retrying, and ExpiredAt is zero
	IsPolled  bool                       // by a Node or Python worker; set like Monitors

	// A host fills these in. It leaves the pointers nil if its search has run out of time.
	WithdrawnJobs      int64  // unfinished workflows on a version that was aborted or rolled back
	UnansweredRequests *int64 // of its initiators, which their service has consumed without a reply; at most 20
	IsStalled          *bool  // a message is postponed again and again, or an attempt shows no progress
	HasBlockedSchedule *bool  // one skips run after run behind an unfinished one
	HasLoneFailure     *bool  // its latest workflow has failed, and others are too rare for a share of failures
}

// MaxMeasuredReasons caps the dead-letter reasons that Measure reports per queue, because handlers can make up any number.
const MaxMeasuredReasons = 100

// LateAfter is how overdue a timer, schedule or scheduled message must be to count as late. Maintenance normally takes a second or two.
const LateAfter = 5 * time.Second

// ServerMemory is the memory of one server.
type ServerMemory struct {
	Addr  string
	Used  int64 // bytes
	Limit int64 // bytes; 0: none
}

// QueueMemory estimates the bytes that a queue's own keys take in Redis.
type QueueMemory struct {
	Queue       string
	Server      string // the address of its master; "" outside a Cluster
	Backlog     int64  // messages and jobs that are ready, locked, scheduled or in transmission
	Workflows   int64  // those that wait, with their journals
	History     int64  // finished jobs, and the retained and archived messages of conversations
	DeadLetters int64
	Logs        int64 // events and trace steps
	State       int64 // all other keys: the state of sessions, conversations, deduplication, schedules and settings
}

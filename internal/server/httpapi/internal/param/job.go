package param

import (
	"parley/api"
	"parley/broker"
)

// Job chooses among the jobs that had one id.
type Job struct {
	UID string `query:"uid" doc:"Which of the jobs that had this id; default the oldest unfinished one, or else the latest"`
}

// JobFilter selects jobs across queues.
type JobFilter struct {
	Condition
	Queue    string `query:"queue" doc:"Only this queue; default all in the token's scope"`
	Status   string `query:"status" enum:"scheduled,queued,running,retrying,waiting,completed,failed,cancelled" doc:"Only jobs with this status"`
	Type     string `query:"message_type" doc:"Only jobs of this message type"`
	IDPrefix string `query:"id_prefix" doc:"Only jobs whose id begins with this"`
	Version  string `query:"version" doc:"A prefix of a module's SHA-256: only workflows that are pinned to it, and other jobs that it completed or failed"`
	Since    Time   `query:"since" doc:"Created at or after this time: a timestamp, or a duration before now such as 15m"`
	Until    Time   `query:"until" doc:"Created before this time"`
}

// API converts f, except for its queue.
func (f *JobFilter) API() api.JobFilter {
	return api.JobFilter{
		Condition: api.Condition(f.Condition), Status: broker.JobStatus(f.Status), Type: f.Type, IDPrefix: f.IDPrefix, Since: f.Since.Value, Until: f.Until.Value,
		Version: f.Version,
	}
}

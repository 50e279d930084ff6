package jobview

import (
	"parley/api"
	"parley/internal/text/english"
)

// NotErased names the places that forgetting a job never searches.
const NotErased = "not searched: plugin logs and failures, which are kept until evicted or 7 days after their last write; job ids in events and traces; " +
	"other messages, dead letters and session state; your own tables; backups"

// RelativeRemains advises on a parent or child of a forgotten job.
func RelativeRemains(other api.JobRef) string {
	return "a parent or child may hold the same data: " + english.Command("job forget %s %s", other.Queue, other.ID)
}

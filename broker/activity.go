package broker

import "time"

// ActivityEntry is one entry of an activity log, a capped list of diagnostics such as a plugin's log. No queue depends on an activity log.
type ActivityEntry struct {
	ID   string   // assigned when it is stored
	Keys []string // lookup keys, without spaces; not returned by reads
	Data []byte
}

// ActivityRetention is how long an entry is kept at most.
const ActivityRetention = 7 * 24 * time.Hour

// PluginPoint is one host's statistics of a plugin during one point of its history.
type PluginPoint struct {
	Resolution HistoryResolution
	Start      time.Time
	Data       []byte
}

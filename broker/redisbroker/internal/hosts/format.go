package hosts

import (
	"context"
	"encoding/json"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
)

// storedMonitor is a monitor as a host publishes it. The format is part of each monitor because older builds decode every field of a
// host's hash as one.
type storedMonitor struct {
	*broker.MonitorReport
	Format int `json:"format"` // the latest storage format that the host supports
}

// Below returns the sorted names of the live hosts that do not support a format. Hosts of release 0.1 predate formats, and count as
// below record.FirstFormat.
func Below(ctx context.Context, c *conn.Client, format int) ([]string, error) {
	names, monitors, err := New(c).hostHashes(ctx)
	var below []string
	for i, name := range names {
		for _, monitor := range monitors[i] {
			if formatOf(monitor) < format {
				below = append(below, name)
				break
			}
		}
	}
	return below, err
}

// formatOf returns the latest format that the publisher of a monitor supports.
func formatOf(monitor string) int {
	var m struct {
		Format     int     `json:"format"`
		RecessEnds *string `json:"recess_ends"` // always written since release 0.2, which does not write Format
	}
	if json.Unmarshal([]byte(monitor), &m) != nil || m.RecessEnds == nil {
		return 0
	}
	return max(m.Format, record.FirstFormat)
}

package record

import (
	"strings"
	"time"

	"parley/broker"
)

// ParseTransmission reads a transmission target's value in the hash txs: next try|refusals|status.
func ParseTransmission(v string) (next time.Time, status string) {
	f := append(strings.Split(v, "|"), "", "")
	return Time(f[0]), Unescape(f[2])
}

// ParseDisabled reads the field off of meta: since|operator|client, or since|poison||failures|scope|number|message id|last error. It is nil for an
// active queue.
func ParseDisabled(s broker.QueueStatus, v string) *broker.Disabled {
	if s == broker.QueueActive {
		return nil
	}
	var f [8]string
	copy(f[:], strings.SplitN(v, "|", len(f)))
	return &broker.Disabled{
		Since: Time(f[0]), Reason: f[1], Client: Unescape(f[2]), Failures: int(Int(f[3])), Together: f[4] == "q", SequenceNumber: Int(f[5]),
		MessageID: Unescape(f[6]), LastError: Unescape(f[7]),
	}
}

// Cron encodes a recurrence as spec|zone. That is the whole record of a timer, and the start of a schedule's.
func Cron(spec, zone string) string { return Escape(spec) + "|" + Escape(zone) }

// ParseCron reads spec and zone of a record that begins with them.
func ParseCron(v string) (spec, zone string) {
	f := append(strings.SplitN(v, "|", 3), "")
	return Unescape(f[0]), Unescape(f[1])
}

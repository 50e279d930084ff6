package schedule

import (
	"crypto/sha256"
	"encoding/binary"
	"strconv"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

// entry is a schedule in the registry. It is stored as its fields in this order, a line each. The zero entry is no schedule.
type entry struct {
	digest  string // of the name and the other fields; the digests of a queue's schedules add up to a checksum
	queue   string
	paused  bool
	cron    string // spec|zone, and |skip for that overlap
	message string // type|properties, a line break, and the body
}

func newEntry(s *broker.RuntimeSchedule, paused bool) entry {
	m := s.Message()
	_, typeAndProperties, _ := strings.Cut(record.RestOf(&m, ""), "|")
	cron := record.Cron(s.Cron, s.Zone)
	if s.Overlap == broker.OverlapSkip {
		cron += "|" + broker.OverlapSkip
	}
	return entry{queue: s.Queue, paused: paused, cron: cron, message: typeAndProperties + "\n" + s.Body}.withDigest(s.Name)
}

// skipsOverlap reads an entry's cron, or a queue's record that begins with it.
func skipsOverlap(cron string) bool {
	fields := strings.SplitN(cron, "|", 4)
	return len(fields) > 2 && fields[2] == broker.OverlapSkip
}

// digestBits leaves room in Redis's 63 bits for the sum of 134 million digests.
const digestBits = 36

func (e entry) withDigest(name string) entry {
	e.digest = ""
	sum := sha256.Sum256([]byte(name + e.encode()))
	e.digest = strconv.FormatUint(1+binary.BigEndian.Uint64(sum[:])>>(64-digestBits), 10)
	return e
}

func (e entry) exists() bool { return e.queue != "" }

func (e entry) encode() string {
	if !e.exists() {
		return ""
	}
	return strings.Join([]string{e.digest, e.queue, record.Flag(e.paused), e.cron, e.message}, "\n")
}

// identity is what schedule_put compares.
func (e entry) identity() string {
	if !e.exists() {
		return ""
	}
	return e.digest + "\n" + e.queue
}

func parseEntry(stored string) entry {
	f := strings.SplitN(stored, "\n", 5)
	if len(f) < 5 {
		return entry{}
	}
	return entry{f[0], f[1], f[2] == "1", f[3], f[4]}
}

func (e entry) info(name string) broker.ScheduleInfo {
	head, body, _ := strings.Cut(e.message, "\n")
	messageType, properties, _ := strings.Cut(head, "|")
	var m broker.Message
	record.DecodeProperties(&m, properties)
	spec, zone := record.ParseCron(e.cron)
	overlap := ""
	if skipsOverlap(e.cron) {
		overlap = broker.OverlapSkip
	}
	return broker.ScheduleInfo{
		Schedule: broker.Schedule{Name: name, Cron: spec, Zone: zone, Type: record.Unescape(messageType), ToQueue: e.queue, Body: body, Overlap: overlap},
		Queue:    e.queue, Paused: e.paused, Runtime: true, Properties: m.Properties, PropertyTypes: m.PropertyTypes,
	}
}

// parsePending splits a field of schedules:pending: the revision of the change, and the queues that the schedule has left, oldest first.
func parsePending(field string) (revision int64, left []string) {
	lines := strings.Split(field, "\n")
	return record.Int(lines[0]), lines[1:]
}

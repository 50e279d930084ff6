package activity

import (
	"maps"
	"math"
	"math/bits"
	"slices"
	"time"
)

// Stats is what one host stores of a plugin for one point of its history.
type Stats struct {
	Queue           string                  `json:"queue"`
	Versions        map[string]*Version     `json:"versions,omitempty"` // by digest
	Types           map[string]*Version     `json:"types,omitempty"`    // by message type
	Waits           durations               `json:"waits,omitempty"`    // of messages in the queue
	Peaks           Peaks                   `json:"peaks"`
	Destinations    map[string]*Destination `json:"destinations,omitempty"`
	DroppedLines    int64                   `json:"dropped_lines,omitempty"`
	DroppedFailures int64                   `json:"dropped_failures,omitempty"`
}

// Version counts the attempts of one version, or at one message type.
type Version struct {
	Attempts   int64     `json:"attempts"`
	Messages   int64     `json:"messages"`         // absent in the points of earlier releases
	Failed     int64     `json:"failed,omitempty"` // messages, like Postponed
	Postponed  int64     `json:"postponed,omitempty"`
	FailedJobs int64     `json:"failed_jobs,omitempty"`
	Durations  durations `json:"durations,omitempty"`
}

// durations are counts by bucket.
type durations map[int]int64

func (d *durations) add(more durations) {
	if *d == nil && len(more) > 0 {
		*d = durations{}
	}
	for bucket, n := range more {
		(*d)[bucket] += n
	}
}

// bucketCounts are durations that are quick to update.
type bucketCounts [buckets]uint32

func (c *bucketCounts) durations() durations {
	counted := durations{}
	for bucket, n := range c {
		if n > 0 {
			counted[bucket] = int64(n)
		}
	}
	return counted
}

// Destination counts the HTTP calls to one origin.
type Destination struct {
	Calls  int64         `json:"calls"`
	Failed int64         `json:"failed,omitempty"`
	Took   time.Duration `json:"took"`
}

// Peaks are the most that an attempt used of each limit. They are stored by position, so new limits go last.
type Peaks [limitCount]int64

const (
	limitTime = iota
	limitMemory
	limitFuel
	limitHostCalls
	limitEffects
	limitEffectBytes
	limitOutput
	limitReply
	limitHTTPCalls
	limitHTTPOpen
	limitHTTPRequest
	limitHTTPResponse
	limitHTTPTime
	limitTmpBytes
	limitTmpFiles
	limitCount
)

func (p *Peaks) raise(to *Peaks) {
	for i, used := range to {
		p[i] = max(p[i], used)
	}
}

// Bounds of the names in a point: a plugin may call any number of servers, and senders may make up any number of types.
const (
	maxDestinations  = 20
	otherDestination = "other"
	maxTypes         = 20
	otherType        = "other"
)

func (s *Stats) destination(name string) *Destination {
	return boundedEntry(&s.Destinations, name, maxDestinations, otherDestination)
}

func (s *Stats) ofType(name string) *Version {
	return boundedEntry(&s.Types, name, maxTypes, otherType)
}

// boundedEntry is entry for a map with at most so many keys beside other, which stands for the rest.
func boundedEntry[V any](m *map[string]*V, key string, most int, other string) *V {
	named := len(*m)
	if (*m)[other] != nil {
		named--
	}
	if (*m)[key] == nil && named >= most {
		key = other
	}
	return entry(m, key)
}

// entry returns the value of a key, which it adds if necessary.
func entry[K comparable, V any](m *map[K]*V, key K) *V {
	if *m == nil {
		*m = map[K]*V{}
	}
	if (*m)[key] == nil {
		(*m)[key] = new(V)
	}
	return (*m)[key]
}

func (s *Stats) add(more *Stats) {
	s.Peaks.raise(&more.Peaks)
	s.Waits.add(more.Waits)
	s.DroppedLines += more.DroppedLines
	s.DroppedFailures += more.DroppedFailures
	for digest, v := range more.Versions {
		entry(&s.Versions, digest).add(v)
	}
	for _, name := range slices.Sorted(maps.Keys(more.Types)) {
		s.ofType(name).add(more.Types[name])
	}
	for _, name := range slices.Sorted(maps.Keys(more.Destinations)) { // in order, so that each read names the same ones
		sum, d := s.destination(name), more.Destinations[name]
		sum.Calls, sum.Failed, sum.Took = sum.Calls+d.Calls, sum.Failed+d.Failed, sum.Took+d.Took
	}
}

func (v *Version) add(more *Version) {
	v.Attempts, v.Failed, v.Postponed = v.Attempts+more.Attempts, v.Failed+more.Failed, v.Postponed+more.Postponed
	v.Messages, v.FailedJobs = v.Messages+max(more.Messages, more.Attempts), v.FailedJobs+more.FailedJobs
	v.Durations.add(more.Durations)
}

// Durations fall into eight buckets for each power of two, so the middle of a bucket is within 1/16 of any duration in it.
const (
	bucketBits = 3
	perOctave  = 1 << bucketBits
	buckets    = 46 * perOctave // the last one begins after three days
)

func bucketOf(d time.Duration) int {
	shift := max(bits.Len64(uint64(max(d, 0)))-bucketBits-1, 0)
	return min(shift*perOctave+int(max(d, 0)>>shift), buckets-1)
}

func middleOf(bucket int) time.Duration {
	shift := max(bucket/perOctave-1, 0)
	return time.Duration(bucket-shift*perOctave)<<shift + time.Duration(1)<<shift/2
}

// percentile returns the duration that the share of attempts did not exceed, or 0 without any.
func (d durations) percentile(share float64) time.Duration {
	var all int64
	for _, n := range d {
		all += n
	}
	rank := int64(math.Ceil(share * float64(all)))
	for bucket := 0; bucket < buckets && all > 0; bucket++ {
		if rank -= d[bucket]; rank <= 0 {
			return middleOf(bucket)
		}
	}
	return 0
}

package bottleneck

import (
	"fmt"
	"slices"
	"strings"

	"parley/broker"
	"parley/internal/text/english"
)

// The limits for which the broker holds a queue back. They are the reasons of broker.Hold.
const (
	FullTarget          = "full_target"
	Transmission        = "transmission"
	TransferDeadLetters = "transfer_dead_letters"
	RedisFull           = "redis_full"
	MemoryShare         = "memory_share"
)

// lackOfRoom returns a hold of q, unless nothing waits because of it. A full target goes first, since it causes the others.
func lackOfRoom(q *broker.QueueInfo) *Bottleneck {
	if len(q.Holds) > 0 && q.Holds[0].Reason == MemoryShare { // it rejects sends, so it may have nothing waiting
		return &Bottleneck{Limit: MemoryShare, Setting: "maxmemory", Target: q.Holds[0].Target, Detail: fmt.Sprintf(
			"its plugin has more than its share of Redis, mostly in %[1]s, so it takes no sends, and its attempts pause while it grows; "+
				"raise maxmemory, or fix the plugin and remove what parley queue memory shows for %[1]s", q.Holds[0].Target)}
	}
	if len(q.Holds) == 0 || q.Counts.Ready+q.Counts.Transmission == 0 {
		return nil
	}
	hold := q.Holds[max(0, slices.IndexFunc(q.Holds, func(h broker.Hold) bool { return h.Reason == FullTarget }))]
	found := &Bottleneck{Limit: hold.Reason, Target: hold.Target}
	switch hold.Reason {
	case FullTarget:
		found.Setting, found.Detail = "max_size", awaitedRoom(hold.Target, "")
	case Transmission:
		found.Detail = fmt.Sprintf("many of its sends are still in transmission to %[1]s; check that %[1]s is on, and that a host runs", hold.Target)
	case TransferDeadLetters:
		found.Setting = "on_full_target"
		found.Detail = fmt.Sprintf("%[1]s rejects its sends, and its transfer dead letters exceed its max_size, so it gets one unit at a time while %[1]s is half empty; "+
			"resubmit or purge %[2]s, and set on_full_target: wait", hold.Target, english.ShellWord(broker.FormatTransferDeadLetterPath(q.Name)))
	case RedisFull:
		found.Setting = "maxmemory"
		found.Detail = fmt.Sprintf("Redis is full and its sends to %[1]s add more than its commits free, so it gets one unit at a time while %[1]s is empty; "+
			"have %[1]s consumed or purge it, or raise maxmemory", hold.Target)
		if hold.Target == q.Name {
			found.Detail = "Redis is full and its state or its sends to itself add more than its commits free; fix its handler, and raise maxmemory or remove what parley queue memory shows"
		}
	}
	return found
}

func awaitedRoom(queue, behind string) string {
	return fmt.Sprintf("its sends wait for room in %[1]s%[2]s; have %[1]s consumed faster, or raise its max_size", queue, behind)
}

// Follow corrects a hold by what the other queues show. It names the cycle that the queue is in, or else the full queue behind forwards and topics.
func (b *Bottleneck) Follow(queues []broker.QueueInfo, cycle []string) {
	if b == nil || b.Target == "" {
		return
	}
	if cycle != nil {
		b.Detail = "it is in a cycle of queues that wait for each other, " + FormatCycle(cycle) + "; " + CycleRemedy
		return
	}
	for passed := []string{}; b.Limit == FullTarget && !slices.Contains(passed, b.Target); {
		at := slices.IndexFunc(queues, func(q broker.QueueInfo) bool { return q.Name == b.Target })
		if at < 0 || queues[at].ForwardTo == "" && queues[at].Topic == nil {
			return
		}
		relay := &queues[at]
		if len(relay.Holds) == 0 {
			b.Setting, b.Detail = "", fmt.Sprintf("its sends wait until %[1]s has passed on what it holds; check that a host runs, and the incidents of %[1]s", relay.Name)
			return
		}
		passed, b.Target = append(passed, relay.Name), relay.Holds[0].Target
		b.Detail = awaitedRoom(b.Target, ", behind "+passed[0])
	}
}

// CycleRemedy is the advice for queues that wait for each other.
const CycleRemedy = "raise the max_size of one, or maxmemory if Redis is full, or purge one"

// FormatCycle writes a cycle as "a → b → a".
func FormatCycle(cycle []string) string {
	return strings.Join(slices.Concat(cycle, cycle[:1]), " → ")
}

// Cycles returns, by queue, the cycle in which it waits for itself. Each begins with the least name.
func Cycles(queues []broker.QueueInfo) map[string][]string {
	waitsFor := map[string][]string{}
	for i := range queues {
		for _, hold := range queues[i].Holds {
			stalls := hold.Reason == FullTarget || hold.Reason == RedisFull && queues[i].Counts.Ready > 0
			if name := queues[i].Name; stalls && hold.Target != name {
				waitsFor[name] = append(waitsFor[name], hold.Target)
			}
		}
	}
	cycles := map[string][]string{}
	for name := range waitsFor {
		if cycle := pathBack(waitsFor, []string{name}, map[string]bool{}); cycle != nil {
			first := slices.Index(cycle, slices.Min(cycle))
			cycles[name] = slices.Concat(cycle[first:], cycle[:first])
		}
	}
	return cycles
}

// pathBack extends path until its last queue waits for its first, or returns nil.
func pathBack(waitsFor map[string][]string, path []string, seen map[string]bool) []string {
	for _, next := range waitsFor[path[len(path)-1]] {
		if next == path[0] {
			return path
		}
		if seen[next] {
			continue
		}
		seen[next] = true
		if cycle := pathBack(waitsFor, append(path, next), seen); cycle != nil {
			return cycle
		}
	}
	return nil
}

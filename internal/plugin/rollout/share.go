package rollout

import "parley/broker"

// Parts is the number of partitions into which conversation groups and sessions are hashed. A whole partition is on one version.
const Parts = 1 << 16

// Share says which units a canary gets.
type Share struct {
	Digest string  // of the canary; each canary gets different groups
	Of     float64 // the share of all units, 0 to 1. When it grows, the groups that were on the canary stay there
}

// Part returns the partition that a conversation group or session belongs to. All hosts agree on it.
func (s Share) Part(group string) uint16 {
	h := uint64(14695981039346656037) // FNV-1a, with a final step that also mixes the upper bits
	for _, text := range [2]string{s.Digest, group} {
		for i := range len(text) {
			h = (h ^ uint64(text[i])) * 1099511628211
		}
	}
	h = (h ^ h>>33) * 0xff51afd7ed558ccd
	return uint16((h ^ h>>33) >> 48)
}

// holds reports whether the canary gets the partition.
func (s Share) holds(part uint16) bool { return float64(part) < s.Of*Parts }

// holdsPlain reports whether the canary gets the plain message with that sequence number. Golden-ratio hashing keeps the share even in every
// range of numbers, and also among every second or tenth message.
func (s Share) holdsPlain(number int64) bool {
	return s.holds(uint16(uint64(number) * 0x9e3779b97f4a7c15 >> 48))
}

// mayTry reports whether a canary is eligible for this attempt. Retries go to the current version, so a canary gets one attempt per message.
// Dead-letter queues are excluded, since they do not count attempts.
func mayTry(queue string, attempt int) bool {
	return attempt == 1 && broker.ParsePath(queue).Sub == broker.SubNone
}

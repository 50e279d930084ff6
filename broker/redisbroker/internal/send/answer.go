package send

import (
	"slices"
	"strconv"
	"strings"

	"parley/internal/model"
)

// answer is the outcome of a call's messages, or of a consecutive range of them.
type answer struct {
	first      int64          // sequence number of the first stored message; the others follow consecutively. 0 if they have none yet
	duplicates []int          // indexes of the messages dropped as duplicates, ascending
	replays    map[int]string // for each send with a known idempotency key: index of its first message → stored record; cut drops them
	unrouted   []int          // places in the whole call of the messages that no subscription got, ascending
	offset     int            // place in the whole call of the first message
}

// parseAnswer parses the append script's reply: the first number, the comma-separated indexes of duplicates and (after a u) of unrouted messages, then the replays.
func parseAnswer(s string) (answer, error) {
	s, replays, _ := strings.Cut(s, "&")
	number, places, some := strings.Cut(s, ",")
	first, err := strconv.ParseInt(number, 10, 64)
	if err != nil || !some {
		return answer{first: first}, err
	}
	a := answer{first: first}
	if a.replays, err = parseReplays(replays); err != nil {
		return a, err
	}
	for p := range strings.SplitSeq(places, ",") {
		list := &a.duplicates
		if strings.HasPrefix(p, "u") {
			list, p = &a.unrouted, p[1:]
		}
		i, err := strconv.Atoi(p)
		if err != nil {
			return a, err
		}
		*list = append(*list, i)
	}
	return a, nil
}

func parseReplays(s string) (map[int]string, error) {
	if s == "" {
		return nil, nil
	}
	replays := map[int]string{}
	for one := range strings.SplitSeq(s, "&") {
		place, stored, _ := strings.Cut(one, "=")
		i, err := strconv.Atoi(place)
		if err != nil {
			return nil, err
		}
		replays[i] = stored
	}
	return replays, nil
}

// cut splits an answer after the first n messages.
func (a answer) cut(n int) (these, others answer) {
	k, _ := slices.BinarySearch(a.duplicates, n)
	these = answer{first: a.first, duplicates: a.duplicates[:k], unrouted: a.unrouted, offset: a.offset}
	others = answer{first: a.number(n - k), unrouted: a.unrouted, offset: a.offset + n}
	for _, i := range a.duplicates[k:] {
		others.duplicates = append(others.duplicates, i-n)
	}
	return these, others
}

// write fills in r for the message at index i.
func (a answer) write(i int, r *model.Receipt) {
	_, r.Unrouted = slices.BinarySearch(a.unrouted, a.offset+i)
	k, dropped := slices.BinarySearch(a.duplicates, i)
	if r.Duplicate = dropped; !dropped {
		r.SequenceNumber = a.number(i - k)
	}
}

// number returns the sequence number of the message that follows so many stored ones.
func (a answer) number(stored int) int64 {
	if a.first == 0 {
		return 0
	}
	return a.first + int64(stored)
}

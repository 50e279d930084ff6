package send

import (
	"slices"
	"strconv"
	"strings"

	"parley/broker"
)

// answer is what became of the messages of a call, or of some of them that follow each other.
type answer struct {
	first      int64          // number of the first that is stored; the others have the next ones
	duplicates []int          // places of those that were dropped as duplicates, ascending
	replays    map[int]string // place of its first message → record of each send whose idempotency key was known; cut drops them
}

// parseAnswer reads what the script append says: the first number, then the places of duplicates, joined by commas, then the replays.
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
		i, err := strconv.Atoi(p)
		if err != nil {
			return a, err
		}
		a.duplicates = append(a.duplicates, i)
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

// cut divides an answer behind the first n messages.
func (a answer) cut(n int) (these, others answer) {
	if len(a.duplicates) == 0 { // nearly always
		return a, answer{first: a.first + int64(n)}
	}
	k, _ := slices.BinarySearch(a.duplicates, n)
	these, others = answer{first: a.first, duplicates: a.duplicates[:k]}, answer{first: a.first + int64(n-k)}
	for _, i := range a.duplicates[k:] {
		others.duplicates = append(others.duplicates, i-n)
	}
	return these, others
}

// write tells what became of the message at place i.
func (a answer) write(i int, r *broker.Receipt) {
	k, dropped := slices.BinarySearch(a.duplicates, i)
	if r.Duplicate = dropped; !dropped {
		r.SequenceNumber = a.first + int64(i-k)
	}
}

package model

import (
	"errors"
	"strconv"
	"strings"
	"time"
	"unicode"

	"parley/broker"
)

// Bounds of rates and of fairness.
const (
	MaxRateCount   = 1_000_000 // of Rate.Count, of a burst, and of the messages per second that a Rate amounts to
	MinRatePer     = time.Millisecond
	MaxRatePer     = 24 * time.Hour
	MaxFairKeySize = 256 // bytes of a fairness key's value; a longer one is cut, and ends in its hash
	MaxLargestKeys = 10  // entries of QueueInfo.LargestKeys
)

// CompressionZstd is the value of QueueSettings.Compression that stores bodies compressed with Zstandard.
const CompressionZstd = "zstd"

// PropertyCorruptBody marks a message whose Body is the stored bytes, because they cannot be decompressed. Its value says why.
const PropertyCorruptBody = "parley.corrupt_body"

// periodWords are the periods that time.ParseDuration does not know.
var periodWords = map[string]string{"sec": "1s", "second": "1s", "min": "1m", "minute": "1m", "hour": "1h", "d": "24h", "1d": "24h", "day": "24h"}

// ParseRate reads a rate such as 50/s, 100/min, 1000/h or 5/10s. It returns ErrInvalid for anything else, or one out of bounds.
func ParseRate(text string) (broker.Rate, error) {
	count, period, _ := strings.Cut(text, "/")
	count, period = strings.TrimSpace(count), strings.TrimSpace(period)
	if length, ok := periodWords[period]; ok {
		period = length
	} else if period != "" && unicode.IsLetter(rune(period[0])) {
		period = "1" + period
	}
	n, countErr := strconv.ParseUint(count, 10, 31)
	per, periodErr := time.ParseDuration(period)
	if periodErr != nil || countErr != nil && !errors.Is(countErr, strconv.ErrRange) {
		return broker.Rate{}, broker.ErrInvalid.With("rate %.60q: write a whole number of messages per period, such as 50/s, 100/m, 1000/h or 5/10s", text)
	}
	r := broker.Rate{Count: int(n), Per: per}
	if problem := exceededRateBound(r); problem != "" {
		return broker.Rate{}, broker.ErrInvalid.With("rate %.60q: %s", text, problem)
	}
	return r, nil
}

// exceededRateBound names the bound that r exceeds, or returns "".
func exceededRateBound(r broker.Rate) string {
	switch {
	case r.Count < 1 || r.Count > MaxRateCount:
		return "the count must be 1 to 1000000; for no limit, leave the rate out"
	case r.Per < MinRatePer || r.Per > MaxRatePer || r.Per%time.Millisecond != 0:
		return "the period must be 1ms to 24h, in whole milliseconds"
	case int64(r.Count)*1000 > MaxRateCount*r.Per.Milliseconds():
		return "the highest rate is 1000000/s; for no limit, leave the rate out"
	}
	return ""
}

// CheckRateLimit returns what is wrong with the rate limit of q, alone or together with its other settings.
func CheckRateLimit(q *broker.QueueSettings) error {
	if q.RateLimit == (broker.RateLimit{}) {
		return nil
	}
	return checkDeliverySetting(q, "rate_limit", rateProblem(q.RateLimit.Rate, q.RateLimit.Burst))
}

// CheckFairness returns what is wrong with the fairness of q, alone or together with its other settings.
func CheckFairness(q *broker.QueueSettings) error {
	f := q.Fairness
	if f == (broker.Fairness{}) {
		return nil
	}
	problem := rateProblem(f.Rate, f.Burst)
	switch {
	case f.Key == "":
		problem = "key is missing; name the message property whose values take turns, such as key: tenant"
	case len(f.Key) > MaxFairKeySize || f.Key != PropertyPlugin && checkPropertyName(f.Key) != nil:
		problem = "key must name a property that senders can set: at most 256 bytes, without control characters, and not starting with parley. or $"
	case f.MaxConcurrency < 0 || f.MaxConcurrency > MaxRateCount:
		problem = "max_concurrency must be 1 to 1000000, or 0 for no limit, got " + strconv.Itoa(f.MaxConcurrency)
	case q.PriorityAging != 0:
		problem = "it cannot be combined with priority_aging, which orders deliveries by age instead of by key; remove one of them"
	}
	return checkDeliverySetting(q, "fairness", problem)
}

func rateProblem(r broker.Rate, burst int) string {
	switch {
	case r == broker.Rate{} && burst == 0:
		return ""
	case r == broker.Rate{}:
		return "burst needs a rate; add one, such as rate: 50/s, or remove burst"
	case exceededRateBound(r) != "":
		return "rate " + r.String() + ": " + exceededRateBound(r)
	case burst < 1 || burst > MaxRateCount:
		return "burst must be 1 to 1000000, got " + strconv.Itoa(burst)
	}
	return ""
}

// checkDeliverySetting rejects a setting that has a problem, or that q cannot use because it delivers nothing.
func checkDeliverySetting(q *broker.QueueSettings, setting, problem string) error {
	switch {
	case q.Topic != nil:
		return broker.ErrInvalid.With("topic %q: %s applies to deliveries, and nobody receives from a topic; set it on the subscriptions", q.Name, setting)
	case q.ForwardTo != "":
		return broker.ErrInvalid.With("queue %q: %s applies to deliveries, and a queue with forward_to delivers nothing; set it on %q", q.Name, setting, q.ForwardTo)
	case problem != "":
		return broker.ErrInvalid.With("queue %q: %s: %s", q.Name, setting, problem)
	}
	return nil
}

// CheckCompression returns what is wrong with the compression of q.
func CheckCompression(q *broker.QueueSettings) error {
	switch {
	case q.Compression == "":
		return nil
	case q.Compression != CompressionZstd:
		return broker.ErrInvalid.With("queue %q: unknown compression %.60q; use %s, or leave it out", q.Name, q.Compression, CompressionZstd)
	case q.Subscription != nil:
		return broker.ErrInvalid.With("subscription %q: set compression on its topic, which compresses each message once for all subscriptions", q.Name)
	}
	return nil
}

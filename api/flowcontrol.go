package api

import "parley/broker"

// RateLimit limits the deliveries of a queue across all hosts and receivers.
type RateLimit struct {
	Rate  string `json:"rate"` // such as 50/s
	Burst int    `json:"burst"`
}

// Fairness says which message property's values are served round robin, and the limits per value.
type Fairness struct {
	Key            string `json:"key"`
	MaxConcurrency int    `json:"max_concurrency,omitempty"`
	Rate           string `json:"rate,omitempty"`
	Burst          int    `json:"burst,omitempty"`
}

// KeyBacklog counts the messages of one fairness key.
type KeyBacklog struct {
	Key      string `json:"key"` // "": messages without the property
	Waiting  int64  `json:"waiting"`
	InFlight int64  `json:"in_flight"`
}

func (j *Queue) setFlowControl(q *broker.QueueInfo) {
	j.Compression, j.FairKeys = q.Compression, q.FairKeys
	if l := q.RateLimit; l != (broker.RateLimit{}) {
		j.RateLimit = &RateLimit{l.Rate.String(), l.Burst}
	}
	if f := q.Fairness; f.Key != "" {
		j.Fairness = &Fairness{f.Key, f.MaxConcurrency, f.Rate.String(), f.Burst}
	}
	for _, k := range q.LargestKeys {
		j.LargestKeys = append(j.LargestKeys, KeyBacklog(k))
	}
}

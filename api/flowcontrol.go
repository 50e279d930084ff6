package api

import (
	"strconv"
	"strings"
)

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

// DeliveryLimits describes the settings that hold back ready messages, such as "50/s and 5 in flight per key", or returns "".
func (j *Queue) DeliveryLimits() string {
	var limits []string
	if j.RateLimit != nil {
		limits = append(limits, j.RateLimit.Rate)
	}
	if f := j.Fairness; f != nil && f.Rate != "" {
		limits = append(limits, f.Rate+" per key")
	}
	if f := j.Fairness; f != nil && f.MaxConcurrency > 0 {
		limits = append(limits, strconv.Itoa(f.MaxConcurrency)+" in flight per key")
	}
	return strings.Join(limits, " and ")
}

package model

import (
	"context"
	"time"
)

// ActivityEntry is one entry of an activity log, a capped list of diagnostics such as a plugin's log. No queue depends on an activity log.
type ActivityEntry struct {
	ID   string   // assigned when it is stored
	Keys []string // lookup keys, without spaces; not returned by reads
	Data []byte
}

// ActivityRetention is how long an entry is kept at most.
const ActivityRetention = 7 * 24 * time.Hour

// PluginPoint is one host's statistics of a plugin during one point of its history.
type PluginPoint struct {
	Resolution HistoryResolution
	Start      time.Time
	Data       []byte
}

// UsageDays is for how many days before today a plugin's usage is kept.
const UsageDays = 70

// PluginUsage is what one plugin has used.
type PluginUsage struct {
	Plugin                     string
	Attempts, Failed, Messages int64
	HandlerTime                time.Duration
	Fuel, HTTPCalls            int64
}

// HistoryInterval is how often the traffic of a namespace is sampled.
const HistoryInterval = 15 * time.Second

// HistoryResolution is one of the resolutions at which traffic history is kept.
type HistoryResolution struct {
	Step   time.Duration // the length of a point
	Points int           // how many points are kept
}

// HistoryResolutions returns the resolutions, finest first: 15 minutes, an hour and a day.
func HistoryResolutions() []HistoryResolution {
	return []HistoryResolution{{HistoryInterval, 60}, {time.Minute, 60}, {15 * time.Minute, 96}}
}

// History keeps a bounded history of the traffic of each queue. It samples counters that exist anyway, so it adds no cost per message.
type History interface {
	// RecordHistory takes the sample of the current HistoryInterval, unless a client already has. Any number of clients may call it. Call it
	// about once a second: between samples it makes no call to the store.
	RecordHistory(ctx context.Context) error
}

// The kinds of Step.
const (
	StepSend     = "send"     // a send from outside a handler
	StepAttempt  = "attempt"  // a delivery attempt
	StepEnd      = "end"      // a handler ended a conversation
	StepTimer    = "timer"    // a handler set a timer
	StepUnrouted = "unrouted" // a topic dropped a message that no subscription selected
)

// Retention limits of each queue's trail.
const (
	KeptSteps = 10_000         // approximate number of newest steps kept
	KeptFor   = 24 * time.Hour // how long steps are kept, within KeptSteps
)

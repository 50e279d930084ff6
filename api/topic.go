package api

import "parley/broker"

// Topic is a topic with its subscriptions and counts.
type Topic struct {
	Topic         string   `json:"topic"`
	Status        string   `json:"status"`
	Counts        Counts   `json:"counts"`
	Subscriptions []string `json:"subscriptions"`
	Unrouted      int64    `json:"unrouted"`
	UnroutedTo    string   `json:"unrouted_to"` // "": nowhere
	Duplicates    int64    `json:"duplicates"`  // dropped by duplicate detection

	Blocked     []BlockedTask `json:"blocked_tasks,omitempty"`
	Dialect     string        `json:"filter_dialect,omitempty"`
	Compression string        `json:"compression,omitempty"`

	Info *broker.QueueInfo `json:"-"`
}

// Rule is a subscription rule.
type Rule struct {
	Rule   string `json:"rule"`
	Filter string `json:"filter"`
	Action string `json:"rule_action"`
}

// RuleVerdict is the result of evaluating one rule against a message.
type RuleVerdict struct {
	Rule
	Verdict     string `json:"verdict"`     // true, false, unknown or error
	Explanation string `json:"explanation"` // a line for each part of the filter
	Result      string `json:"result"`      // what this rule does with the message

	MakesCopy       bool `json:"-"`
	MakesDeadLetter bool `json:"-"`
}

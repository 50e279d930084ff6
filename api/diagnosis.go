package api

import (
	"strings"

	"parley/broker"
)

// ACL is the Redis ACL rule that Parley needs.
type ACL struct {
	User     string   `json:"user"`
	Line     string   `json:"line"`
	Commands []string `json:"commands"`
	Keys     []string `json:"keys"`
	Channels []string `json:"channels"`
	Advised  []string `json:"advised"`
}

// Finding is the result of one health check of Redis.
type Finding struct {
	Check  string `json:"check"`
	Level  string `json:"level"` // ok, warning or error
	Value  string `json:"value"`
	Advice string `json:"advice"`
}

// AuditDifference is a mismatch between stored messages and counters.
type AuditDifference struct {
	Queue string `json:"queue"`
	Rule  string `json:"rule"`
	Want  string `json:"want"`
	Got   string `json:"got"`

	Outcome string `json:"outcome"` // wrong, or repaired
}

// AuditSummary says how much an audit compared and what it found.
type AuditSummary struct {
	Queues        int64    `json:"queues"`
	Messages      int64    `json:"messages"`
	Conversations int64    `json:"conversations"`
	Differences   int      `json:"differences"`
	Repaired      int      `json:"repaired"`
	Unsettled     []string `json:"unsettled"`
}

// Levels of a Finding.
const (
	LevelOK      = "ok"
	LevelWarning = "warning"
	LevelError   = "error"
)

// Diagnosis is the result of checking a Redis server.
type Diagnosis struct {
	URL      string    `json:"url"` // without credentials
	Findings []Finding `json:"findings"`
}

// Err returns an error that lists the findings of LevelError, or nil if there are none.
func (d Diagnosis) Err() error {
	var problems []string
	isRedisAtFault := false
	for _, f := range d.Findings {
		if f.Level == LevelError {
			problems = append(problems, f.Check+" is "+f.Value+": "+f.Advice)
			isRedisAtFault = isRedisAtFault || !strings.HasPrefix(f.Check, "database ") && !strings.HasPrefix(f.Check, "secrets")
		}
	}
	if len(problems) == 0 {
		return nil
	}
	if !isRedisAtFault {
		return broker.ErrInvalid.With("%s", strings.Join(problems, "; "))
	}
	return broker.ErrInvalid.With("%s is not usable: %s", d.URL, strings.Join(problems, "; "))
}

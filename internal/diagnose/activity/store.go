package activity

import (
	"bytes"
	"context"
	"crypto/sha256"
	"strconv"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// Store is the broker's storage of activity logs and points.
type Store interface {
	// Now returns the broker's time.
	Now(ctx context.Context) (time.Time, error)
	// Append adds entries, evicts the oldest beyond the cap, and returns how many it stored.
	Append(ctx context.Context, logName string, capBytes int64, entries []model.ActivityEntry) (stored int, err error)
	// Scan yields the entries after an id, oldest first, or with "" all entries, newest first.
	Scan(ctx context.Context, logName, after string, yield func(model.ActivityEntry) bool) error
	// PutPoints replaces one writer's part of these points.
	PutPoints(ctx context.Context, plugin, writer string, points []model.PluginPoint) error
	// Points returns the parts of all writers.
	Points(ctx context.Context, plugin string, r model.HistoryResolution, start time.Time) ([]model.PluginPoint, error)
	// AddUsage adds a writer's batch to today's usage, unless it has had that number or a greater one.
	AddUsage(ctx context.Context, writer string, number int64, batch []model.PluginUsage) error
}

// StoredLine is a line of a plugin's log. Of the lines that one attempt at several messages has in one write, the first lists those messages.
type StoredLine struct {
	api.PluginLogLine
	Batch []byte `json:"batch,omitempty"` // a short hash of each id, since 1,000 whole ones would crowd out the lines
}

const idHashBytes = 6

func hashIDs(messages []broker.Message) (hashes []byte) {
	for i := range messages {
		hash := sha256.Sum256([]byte(messages[i].MessageID))
		hashes = append(hashes, hash[:idHashBytes]...)
	}
	return hashes
}

// Lists reports whether l lists the message among those of its attempt.
func (l *StoredLine) Lists(messageID string) bool {
	return l.Batch != nil && bytes.Contains(l.Batch, hashIDs([]broker.Message{{MessageID: messageID}}))
}

// OutputLog has a StoredLine in each entry.
func OutputLog(plugin string) string { return "log/" + plugin }

// FailureLog has an api.PluginFailure in each entry. It belongs to the queue, because a dead letter does not name its plugin. An entry's keys
// are the UID and the StepKey of its messages, and its IDKeys.
func FailureLog(path string) string { return "failures/" + broker.ParsePath(path).Entity }

// StepKey finds the failures of a message in a trace, whose steps have no uid.
func StepKey(messageID string, sequenceNumber int64) string {
	return broker.DeriveUID(messageID, strconv.FormatInt(sequenceNumber, 10))
}

// SlowLog and SampledLog have an api.RecentAttempt in each entry, and only a slow one can have failed. They are apart, so that many ordinary attempts cannot evict a
// slow one. An entry's keys are the StepKeys and IDKeys of its messages.
func SlowLog(path string) string { return "slow/" + broker.ParsePath(path).Entity }

// SampledLog is described with SlowLog.
func SampledLog(path string) string { return "sampled/" + broker.ParsePath(path).Entity }

// AttemptLogs are all logs of a queue whose entries decode as an api.RecentAttempt.
func AttemptLogs(path string) []string {
	return []string{FailureLog(path), SlowLog(path), SampledLog(path)}
}

// IDKey finds attempts by their message id or their trace id.
func IDKey(id string) string { return broker.DeriveUID("id", id) }

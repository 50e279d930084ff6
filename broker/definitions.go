package broker

import (
	"errors"
	"fmt"
	"strconv"
	"time"
)

// CheckDefinitions checks what can be checked without a store and returns all that is wrong, joined; nil when nothing is.
func CheckDefinitions(d *Definitions) error {
	var errs []error
	for i := range d.Queues {
		errs = append(errs, CheckQueueSettings(&d.Queues[i]))
	}
	for _, t := range d.PluginTemplates {
		errs = append(errs, t.check())
	}
	for _, t := range d.MessageTypes {
		errs = append(errs, CheckTypeName("message type", t.Name))
	}
	for _, c := range d.Contracts {
		errs = append(errs, CheckTypeName("contract", c.Name), CheckContract(c))
		for t := range c.Messages {
			errs = append(errs, CheckTypeName("message type", t))
		}
	}
	for _, s := range d.Services {
		errs = append(errs, CheckServiceName(s.Name))
	}
	for _, p := range d.Priorities {
		if p.Name != "" {
			errs = append(errs, CheckTypeName("priority", p.Name))
		}
		if p.Level < 1 || p.Level > 10 {
			errs = append(errs, ErrInvalid.With("priority %q: level %d; use 1 (low) to 10 (high)", p.Name, p.Level))
		}
	}
	for _, n := range d.Notify {
		if n.Event != EventQueueDisabled && n.Event != EventQueueActivation && n.Event != EventDeadLetters {
			errs = append(errs, ErrInvalid.With("event notification %q of queue %q; use %s, %s or %s", n.Event, n.Queue, EventQueueDisabled, EventQueueActivation, EventDeadLetters))
		}
	}
	for _, s := range d.Schedules {
		switch {
		case s.Name == "" || (s.To == "") == (s.ToQueue == ""):
			errs = append(errs, ErrInvalid.With("schedule %q: it needs a name and a service in to, or else a queue in queue", s.Name))
		case s.To != "":
			errs = append(errs, CheckTypeName("schedule", s.Name), CheckServiceName(s.To))
		default:
			errs = append(errs, CheckTypeName("schedule", s.Name), CheckQueueName(s.ToQueue))
		}
		errs = append(errs, checkOverlap(s.Name, s.Overlap))
		if s.Overlap == OverlapSkip && s.To != "" {
			errs = append(errs, ErrInvalid.With("schedule %q: overlap: skip needs a queue; send to one in place of the service, or remove overlap", s.Name))
		}
		if len(s.Body) > MaxScheduleBody {
			errs = append(errs, ErrInvalid.With("schedule %q: its body has %d bytes, and the limit is %d; send a reference to the data", s.Name, len(s.Body), MaxScheduleBody))
		}
		errs = append(errs, CheckPlainType(s.Type))
		if s.Type != "" {
			errs = append(errs, CheckTypeName("message type", s.Type))
		}
	}
	return errors.Join(errs...)
}

// CheckQueueSettings returns what is wrong with the settings of one queue.
func CheckQueueSettings(q *QueueSettings) error {
	bad := func(what string, v any) error { return ErrInvalid.With("queue %q: %s %v", q.Name, what, v) }
	errs := []error{checkTopic(q), q.CheckRateLimit(), q.CheckFairness(), q.CheckCompression(), q.CheckJobs()}
	if q.MaxDelivery < 1 {
		errs = append(errs, bad("max_delivery_count is at least 1, not", q.MaxDelivery))
	}
	if q.Poison.On && q.Poison.Rollbacks < 1 {
		errs = append(errs, bad("poison_message_handling.rollbacks is at least 1, not", q.Poison.Rollbacks))
	}
	if q.Poison.Scope != "message" && q.Poison.Scope != "queue" {
		errs = append(errs, bad("poison_message_handling.scope is message or queue, not", q.Poison.Scope))
	}
	if q.Retry.Initial < 0 || q.Retry.Max < 0 || q.Retry.Multiplier < 1 || q.Retry.Jitter < 0 || q.Retry.Jitter > 1 {
		errs = append(errs, bad("retry needs initial and max ≥ 0, multiplier ≥ 1, jitter 0…1, not", q.Retry))
	}
	if q.LockDuration < time.Second || q.LockDuration > 5*time.Minute {
		errs = append(errs, bad("lock_duration is 1s to 5m, not", q.LockDuration))
	}
	if q.MaxMessageSize < 1 || q.MaxMessageSize > GreatestMessageSize {
		errs = append(errs, bad("max_message_size is 1 byte to 512 MiB, not", q.MaxMessageSize))
	}
	// postpone.lua does not look at the setting before its OUTAGE_MS.
	if q.ExpectedDuration != 0 && q.ExpectedDuration < 15*time.Minute {
		errs = append(errs, bad("expected_duration is 15m or more, or 0s for the default, not", q.ExpectedDuration))
	}
	if q.MaxStateSize < 0 {
		errs = append(errs, bad("max_state_size is a number of bytes, or 0 for no limit, not", q.MaxStateSize))
	}
	if q.MaxSize < 0 || q.MaxSize > 0 && q.MaxSize < q.MaxMessageSize {
		errs = append(errs, bad(fmt.Sprintf("max_size is 0 for no limit, or at least its max_message_size of %d, since a larger message would never fit; it is not", q.MaxMessageSize), q.MaxSize))
	}
	if q.WaitOnFullTarget && (q.ForwardTo != "" || q.Topic != nil) {
		errs = append(errs, ErrInvalid.With("queue %q: on_full_target: wait holds a consumer back, and a topic or a queue with forward_to has none; remove one of the two", q.Name))
	}
	if q.Durable < 0 {
		errs = append(errs, bad("durable is the number of replicas that confirm, at least 0, not", q.Durable))
	}
	if q.ArchiveRetention != 0 && q.ArchiveRetention < time.Second {
		errs = append(errs, bad("archive_retention is 1s or more, or 0s for the default, not", q.ArchiveRetention))
	}
	if archives := q.Retention && q.Archive; !archives && (q.ArchiveRetention != 0 || q.ArchiveDatabase != "") {
		errs = append(errs, bad("archive_retention and archive_database need both retention and archive to be on, not", "off"))
	}
	if q.KeepDead != 0 && q.KeepDead < ShortestKeepDead {
		errs = append(errs, bad("dead_letter_retention is 1m or more, or 0s to keep dead letters for ever, not", q.KeepDead))
	}
	if q.DetectDuplicates && (q.DuplicateWindow < ShortestDuplicateWindow || q.DuplicateWindow > LongestDuplicateWindow) {
		errs = append(errs, bad("duplicate_detection_history_time_window is 20s to 168h, not", q.DuplicateWindow))
	}
	if q.ForwardTo != "" {
		errs = append(errs, CheckQueueName(q.ForwardTo))
	}
	if q.ForwardDeadTo != "" {
		errs = append(errs, CheckQueueName(q.ForwardDeadTo))
	}
	if q.Name != "" && (q.ForwardTo == q.Name || q.ForwardDeadTo == q.Name) {
		errs = append(errs, ErrForwardToItself.With("queue %q: name another queue", q.Name))
	}
	if q.ForwardTo != "" && q.RequiresSession {
		errs = append(errs, ErrForwardOfSessions.With("queue %q: have the queue that it forwards to require them", q.Name))
	}
	if q.ForwardDeadTo != "" && q.OnDeadLetter == "park" && !q.Jobs.On() {
		errs = append(errs, ErrForwardOfParked.With("queue %q: what waits behind a dead letter would go on as soon as that is forwarded; take one of the two away", q.Name))
	}
	switch q.Said {
	case "", QueueActive, QueueDisabled, QueueSendDisabled, QueueReceiveDisabled:
	default:
		errs = append(errs, bad("status is active, disabled, send_disabled or receive_disabled (off is what poison handling does), not", strconv.Quote(string(q.Said))))
	}
	switch q.OnDeadLetter {
	case "", "continue", "park", "end":
	default:
		errs = append(errs, bad("on_dead_letter is continue, park or end, not", q.OnDeadLetter))
	}
	return errors.Join(errs...)
}

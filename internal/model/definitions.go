package model

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"parley/broker"
)

// CheckDefinitions checks what can be checked without a store and returns all that is wrong, joined; nil when nothing is.
func CheckDefinitions(d *broker.Definitions) error {
	var errs []error
	for i := range d.Queues {
		errs = append(errs, CheckQueueSettings(&d.Queues[i]))
	}
	for _, t := range d.PluginTemplates {
		errs = append(errs, checkTemplate(t))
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
			errs = append(errs, broker.ErrInvalid.With("priority %q: level %d; use 1 (low) to 10 (high)", p.Name, p.Level))
		}
	}
	for _, n := range d.Notify {
		if n.Event != EventQueueDisabled && n.Event != EventQueueActivation && n.Event != EventDeadLetters {
			errs = append(errs, broker.ErrInvalid.With("event notification %q of queue %q; use %s, %s or %s", n.Event, n.Queue, EventQueueDisabled, EventQueueActivation, EventDeadLetters))
		}
	}
	for _, s := range d.Schedules {
		switch {
		case s.Name == "" || (s.To == "") == (s.ToQueue == ""):
			errs = append(errs, broker.ErrInvalid.With("schedule %q: it needs a name and a service in to, or else a queue in queue", s.Name))
		case s.To != "":
			errs = append(errs, CheckTypeName("schedule", s.Name), CheckServiceName(s.To))
		default:
			errs = append(errs, CheckTypeName("schedule", s.Name), CheckQueueName(s.ToQueue))
		}
		errs = append(errs, checkOverlap(s.Name, s.Overlap))
		if s.Overlap == broker.OverlapSkip && s.To != "" {
			errs = append(errs, broker.ErrInvalid.With("schedule %q: overlap: skip needs a queue; send to one in place of the service, or remove overlap", s.Name))
		}
		if len(s.Body) > MaxScheduleBody {
			errs = append(errs, broker.ErrInvalid.With("schedule %q: its body has %d bytes, and the limit is %d; send a reference to the data", s.Name, len(s.Body), MaxScheduleBody))
		}
		errs = append(errs, CheckPlainType(s.Type))
		if s.Type != "" {
			errs = append(errs, CheckTypeName("message type", s.Type))
		}
	}
	return errors.Join(errs...)
}

// CheckQueueSettings returns what is wrong with the settings of one queue.
func CheckQueueSettings(q *broker.QueueSettings) error {
	errs := []error{checkTopic(q), CheckRateLimit(q), CheckFairness(q), CheckCompression(q), CheckJobs(q)}
	rejectIf := func(isBroken bool, rule string, got any) {
		if isBroken {
			errs = append(errs, broker.ErrInvalid.With("queue %q: %s %v", q.Name, rule, got))
		}
	}
	rejectIf(q.MaxDelivery < 1, "max_delivery_count is at least 1, not", q.MaxDelivery)
	rejectIf(q.Poison.On && q.Poison.Rollbacks < 1, "poison_message_handling.rollbacks is at least 1, not", q.Poison.Rollbacks)
	rejectIf(q.Poison.Scope != "message" && q.Poison.Scope != "queue", "poison_message_handling.scope is message or queue, not", q.Poison.Scope)
	rejectIf(q.Retry.Initial < 0 || q.Retry.Max < 0 || q.Retry.Multiplier < 1 || q.Retry.Jitter < 0 || q.Retry.Jitter > 1,
		"retry needs initial and max ≥ 0, multiplier ≥ 1, jitter 0…1, not", q.Retry)
	rejectIf(q.LockDuration < time.Second || q.LockDuration > 5*time.Minute, "lock_duration is 1s to 5m, not", q.LockDuration)
	rejectIf(q.MaxMessageSize < 1 || q.MaxMessageSize > GreatestMessageSize, "max_message_size is 1 byte to 512 MiB, not", q.MaxMessageSize)
	// postpone.lua does not look at the setting before its OUTAGE_MS.
	rejectIf(q.ExpectedDuration != 0 && q.ExpectedDuration < 15*time.Minute,
		"expected_duration is 15m or more, or 0s for the default, not", q.ExpectedDuration)
	rejectIf(q.MaxStateSize < 0, "max_state_size is a number of bytes, or 0 for no limit, not", q.MaxStateSize)
	rejectIf(q.MaxSize < 0 || q.MaxSize > 0 && q.MaxSize < q.MaxMessageSize,
		fmt.Sprintf("max_size is 0 for no limit, or at least its max_message_size of %d, since a larger message would never fit; it is not", q.MaxMessageSize), q.MaxSize)
	if q.WaitOnFullTarget && (q.ForwardTo != "" || q.Topic != nil) {
		errs = append(errs, broker.ErrInvalid.With("queue %q: on_full_target: wait holds a consumer back, and a topic or a queue with forward_to has none; remove one of the two", q.Name))
	}
	rejectIf(q.Durable < 0, "durable is the number of replicas that confirm, at least 0, not", q.Durable)
	rejectIf(q.ArchiveRetention != 0 && q.ArchiveRetention < time.Second,
		"archive_retention is 1s or more, or 0s for the default, not", q.ArchiveRetention)
	archives := q.Retention && q.Archive
	rejectIf(!archives && (q.ArchiveRetention != 0 || q.ArchiveDatabase != ""),
		"archive_retention and archive_database need both retention and archive to be on, not", "off")
	rejectIf(q.KeepDead != 0 && q.KeepDead < ShortestKeepDead,
		"dead_letter_retention is 1m or more, or 0s to keep dead letters for ever, not", q.KeepDead)
	rejectIf(q.DetectDuplicates && (q.DuplicateWindow < ShortestDuplicateWindow || q.DuplicateWindow > LongestDuplicateWindow),
		"duplicate_detection_history_time_window is 20s to 168h, not", q.DuplicateWindow)
	if q.ForwardTo != "" {
		errs = append(errs, CheckQueueName(q.ForwardTo))
	}
	if q.ForwardDeadTo != "" {
		errs = append(errs, CheckQueueName(q.ForwardDeadTo))
	}
	if q.Name != "" && (q.ForwardTo == q.Name || q.ForwardDeadTo == q.Name) {
		errs = append(errs, broker.ErrForwardToItself.With("queue %q: name another queue", q.Name))
	}
	if q.ForwardTo != "" && q.RequiresSession {
		errs = append(errs, broker.ErrForwardOfSessions.With("queue %q: have the queue that it forwards to require them", q.Name))
	}
	if q.ForwardDeadTo != "" && q.OnDeadLetter == "park" && !q.Jobs.On() {
		errs = append(errs, broker.ErrForwardOfParked.With("queue %q: what waits behind a dead letter would go on as soon as that is forwarded; take one of the two away", q.Name))
	}
	statuses := []broker.QueueStatus{"", broker.QueueActive, broker.QueueDisabled, broker.QueueSendDisabled, broker.QueueReceiveDisabled}
	rejectIf(!slices.Contains(statuses, q.Said),
		"status is active, disabled, send_disabled or receive_disabled (off is what poison handling does), not", strconv.Quote(string(q.Said)))
	rejectIf(!slices.Contains([]string{"", "continue", "park", "end"}, q.OnDeadLetter), "on_dead_letter is continue, park or end, not", q.OnDeadLetter)
	return errors.Join(errs...)
}

// MaxHops is how often a message is forwarded at most (FW-4). A message that would exceed it is dead-lettered in its current queue.
const MaxHops = 4

// Bounds of queue settings.
const (
	ShortestKeepDead        = time.Minute
	ShortestDuplicateWindow = 20 * time.Second
	LongestDuplicateWindow  = 7 * 24 * time.Hour
)

// GreatestMessageSize is the upper bound of max_message_size: Redis's limit for one value.
const GreatestMessageSize = 512 << 20

// The events that can be sent to a service.
const (
	EventQueueDisabled   = "queue_disabled"   // poison handling turned the queue OFF
	EventDeadLetters     = "dead_letters"     // a message became a dead letter, the first of its reason for ten minutes
	EventQueueActivation = "queue_activation" // messages wait and nobody receives them: a reader is needed (AC-19)
)

// MaxScheduleBody is the largest body of a schedule. One script stores all schedules of a queue.
const MaxScheduleBody = 16 << 10

// Change is one line of an apply's plan.
type Change struct {
	Action string // one of the Action constants
	Kind   string // an EntityKind
	Name   string
	Detail string // the changed config keys with old and new values, or why nothing changes
}

// The actions of a plan.
const (
	ActionCreate = "create"
	ActionAlter  = "alter"
	ActionRemove = "remove"
	ActionNone   = "none" // already up to date
	ActionKeep   = "keep" // left unchanged although the config file differs or no longer lists it
)

// AdvisedStateSize is the size of a group's state, in bytes, above which hosts warn.
const AdvisedStateSize = 64 << 10

// MaxReasonCounts caps the reasons reported per queue, because handlers can make up any number.
const MaxReasonCounts = 20

// MaxRuntimeScheduleName is the longest name of a RuntimeSchedule, in characters. It keeps NAME@PLANNED-TIME a valid message id.
const MaxRuntimeScheduleName = 100

// MaxRuntimeSchedules is the most RuntimeSchedules that send to one queue or topic. It is per queue, because that is what a token's scope covers.
const MaxRuntimeSchedules = 100_000

// CheckRuntimeSchedule returns what is wrong with s whatever its queue, except for its cron spec and time zone.
func CheckRuntimeSchedule(s *broker.RuntimeSchedule) error {
	m := s.Message()
	if n := m.Size(); n > MaxScheduleBody {
		return broker.ErrMessageSize.With("the body and properties of a schedule have %d bytes, and the limit is %d; send a reference to the data", n, MaxScheduleBody)
	}
	errs := []error{checkLoose("schedule", s.Name, MaxRuntimeScheduleName), checkOverlap(s.Name, s.Overlap), CheckPlainType(s.Type), CheckOutgoing(&m, MaxScheduleBody)}
	if s.Queue == "" {
		errs = append(errs, broker.ErrInvalid.With("a schedule needs a queue or topic to send to"))
	}
	if !utf8.ValidString(s.Body) {
		errs = append(errs, broker.ErrInvalid.With("the body of a schedule must be UTF-8; encode binary data, for example as base64"))
	}
	for name, value := range s.Properties {
		if !utf8.ValidString(value) {
			errs = append(errs, broker.ErrPropertyValue.With("the property %.100q of a schedule must be UTF-8", name))
		}
	}
	return errors.Join(errs...)
}

func checkOverlap(schedule, overlap string) error {
	if overlap != "" && overlap != broker.OverlapAllow && overlap != broker.OverlapSkip {
		return broker.ErrInvalid.With("schedule %.100q: overlap must be allow or skip, got %.100q", schedule, overlap)
	}
	return nil
}

// PropertyPlugin names the template's plugin that sent a message. No other sender can set it.
const PropertyPlugin = "parley.plugin"

// MaxPluginTemplates is how many templates a namespace or a config file can have.
const MaxPluginTemplates = 1000

var templateName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,31}\*$`)

var planName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,31}$`)

func checkTemplate(t broker.PluginTemplate) error {
	err := checkTemplateValues(t)
	for _, name := range t.PlanNames() {
		switch planned, _ := t.OnPlan(name); {
		case err != nil:
		case !planName.MatchString(name):
			err = broker.ErrName.With("the name of a plan has 1 to 32 letters, digits and _ -; got %.80q", name)
		case planned.Queue.RequiresSession != t.Queue.RequiresSession || planned.Queue.Jobs.On() != t.Queue.Jobs.On():
			err = broker.ErrInvalid.With("plan %s cannot turn jobs or requires_session on or off, since a plugin keeps its queue when its plan changes; set that in the template", name)
		default:
			err = checkTemplateValues(planned)
		}
	}
	return err
}

func checkTemplateValues(t broker.PluginTemplate) error {
	q := t.Queue
	switch q.Name = strings.TrimSuffix(t.Name, "*") + "NAME"; {
	case !templateName.MatchString(t.Name):
		return broker.ErrName.With("the name of a plugin template is a prefix of 1 to 32 letters, digits and . _ - followed by *, such as tenant-*; got %.80q", t.Name)
	case t.MaxPlugins < 1 || t.ModuleBytes < 1 || q.MaxSize < 1:
		return broker.ErrInvalid.With("plugin template %q: max_plugins, module_bytes and its queue's max_size must be at least 1", t.Name)
	case q.Said != "":
		return broker.ErrInvalid.With("plugin template %q: its queue cannot have a status; pause one plugin with parley queue disable", t.Name)
	case q.ForwardTo != "" || q.ForwardDeadTo != "" || q.Topic != nil || q.Subscription != nil:
		return broker.ErrInvalid.With("plugin template %q: its queue cannot forward, since a forwarded message would not name its plugin; remove that key", t.Name)
	}
	return CheckQueueSettings(&q)
}

// OwnValues is what a template's plugin has besides its versions.
type OwnValues struct {
	// Stamp is new after each change of Plan, Config or Secrets, and in a later plugin of the same name. A host reloads a plugin whose stamp has changed.
	Stamp   string            `json:"stamp"`
	Plan    string            `json:"plan,omitempty"` // "": the template's own values apply
	Config  map[string]string `json:"config,omitempty"`
	Secrets map[string][]byte `json:"secrets,omitempty"` // encrypted with the template's secret_key
	// Deleting says that its deletion has begun. Hosts unload it, and it takes no deploy.
	Deleting bool `json:"deleting,omitempty"`
}

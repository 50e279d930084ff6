package config

import (
	"cmp"
	"context"
	"path/filepath"

	"parley/broker"
)

// Definitions converts the file to the input of the broker's Apply. A queue's defaults depend on whether it serves a
// service; serves, which may be nil, reports that for services defined outside this file.
func (f *File) Definitions(serves func(queue string) bool) (broker.Definitions, error) {
	var d broker.Definitions
	types, err := f.messageTypes()
	if err != nil {
		return d, err
	}
	d.MessageTypes = types
	d.Origin = f.origin(types)
	d.Origin.Revision = int64(orZero(f.Revision))
	for _, k := range f.Contracts {
		m := make(map[string]broker.Direction, len(k.Messages))
		for t, dir := range k.Messages {
			m[t] = broker.Direction(dir)
		}
		d.Contracts = append(d.Contracts, broker.Contract{Name: k.Name, Messages: m})
	}
	here := map[string]bool{}
	for _, s := range f.Services {
		here[s.Queue] = true
		d.Services = append(d.Services, broker.Service{Name: s.Name, Queue: s.Queue, Contracts: s.Contracts})
	}
	for _, q := range f.Queues {
		d.Queues = append(d.Queues, q.settings(here[q.Name] || serves != nil && serves(q.Name)))
	}
	for i := range f.Topics {
		d.Queues = append(d.Queues, f.Topics[i].settings()...)
	}
	for _, p := range f.Priorities {
		d.Priorities = append(d.Priorities, broker.PriorityRule{Name: p.Name, Contract: p.Contract, Local: p.Local, Remote: p.Remote, Level: p.Level})
	}
	for _, n := range f.Notify {
		d.Notify = append(d.Notify, broker.EventNotification{Event: n.Event, Queue: n.Queue, To: n.To})
	}
	for _, s := range f.Schedules {
		d.Schedules = append(d.Schedules, broker.Schedule{Name: s.Name, Cron: s.Cron, Zone: s.Zone, To: s.To, Type: s.Type, ToQueue: s.Queue, Body: s.Body, Overlap: s.Overlap})
	}
	for i := range f.PluginTemplates {
		d.PluginTemplates = append(d.PluginTemplates, f.PluginTemplates[i].definition())
	}
	return d, nil
}

// path identifies this file among others in the same namespace, unless it has a name key.
func (f *File) path() string {
	path, err := filepath.Abs(f.name)
	if err != nil {
		return f.name
	}
	return path
}

// Empty reports whether the file has neither storage_format nor any of the lists that define something. A list that is present but empty
// counts.
func (f *File) Empty() bool {
	return f.StorageFormat == nil && f.MessageTypes == nil && f.Contracts == nil && f.Queues == nil && f.Topics == nil && f.Services == nil && f.Priorities == nil && f.Notify == nil && f.Schedules == nil &&
		f.PluginTemplates == nil
}

// messageTypes returns the message types, with their schema files loaded.
func (f *File) messageTypes() ([]broker.MessageType, error) {
	var types []broker.MessageType
	for i, m := range f.MessageTypes {
		t := broker.MessageType{Name: m.Name, Validation: cmp.Or(m.Validation, "none")}
		if err := f.schemas(i, &t); err != nil {
			return nil, err
		}
		types = append(types, t)
	}
	return types, nil
}

// settings fills every default in.
func (q *Queue) settings(serves bool) broker.QueueSettings {
	s := broker.DefaultQueue(q.Name, serves)
	s.Said = broker.QueueStatus(q.Status)
	setSwitch(&s.Retention, q.Retention)
	setSwitch(&s.Archive, q.Archive)
	set(&s.ArchiveRetention, q.ArchiveRetention)
	s.ArchiveDatabase = q.ArchiveDatabase
	setSwitch(&s.Poison.On, q.Poison.Status)
	set(&s.Poison.Rollbacks, q.Poison.Rollbacks)
	s.Poison.Scope = cmp.Or(q.Poison.Scope, s.Poison.Scope)
	set(&s.MaxDelivery, q.MaxDelivery)
	set(&s.Retry.Initial, q.Retry.Initial)
	set(&s.Retry.Max, q.Retry.Max)
	if q.Retry.Max == nil && s.Retry.Max < s.Retry.Initial {
		s.Retry.Max = s.Retry.Initial // an initial delay without a max must not be capped by the default max of 0
	}
	if q.Retry.Initial == nil && s.Retry.Initial > s.Retry.Max {
		s.Retry.Initial = s.Retry.Max
	}
	set(&s.Retry.Multiplier, q.Retry.Multiplier)
	set(&s.Retry.Jitter, q.Retry.Jitter)
	set(&s.LockDuration, q.LockDuration)
	set(&s.MaxMessageSize, q.MaxMessageSize)
	set(&s.MaxStateSize, q.MaxStateSize)
	set(&s.MaxSize, q.MaxSize)
	set(&s.DefaultTTL, q.DefaultTTL)
	setSwitch(&s.DeadLetterTTL, q.DeadLetterTTL)
	setSwitch(&s.ExpireSessions, q.ExpireSessions)
	q.Jobs.applyTo(&s)
	s.OnDeadLetter = cmp.Or(q.OnDeadLetter, s.OnDeadLetter)
	s.WaitOnFullTarget = q.OnFullTarget == "wait"
	setSwitch(&s.AutoEnd, q.AutoEnd)
	setDurable(&s, q.Durable)
	set(&s.ExpectedDuration, q.ExpectedDuration)
	set(&s.PriorityAging, q.PriorityAging)
	setSwitch(&s.ValidateMessages, q.ValidateMessages)
	setSwitch(&s.RequiresSession, q.RequiresSession)
	setSwitch(&s.DetectDuplicates, q.DetectDuplicates)
	set(&s.KeepDead, q.KeepDead)
	set(&s.DuplicateWindow, q.DuplicateWindow)
	s.RateLimit, s.Fairness, s.Compression = q.RateLimit.settings(), q.Fairness.settings(), compression(q.Compression)
	s.ForwardTo, s.ForwardDeadTo = q.ForwardTo, q.ForwardDeadTo
	return s
}

func setDurable(s *broker.QueueSettings, stated *Replicas) {
	if stated != nil {
		s.Durable, s.SkipReplicas = max(0, int(*stated)), *stated == 0
	}
}

// set overwrites a default if the file sets a value; so does setSwitch.
func set[T, S ~int | ~int64 | ~float64](to *T, stated *S) {
	if stated != nil {
		*to = T(*stated)
	}
}

func setSwitch(to *bool, stated *Switch) {
	if stated != nil {
		*to = bool(*stated)
	}
}

// DefinitionStore has the definitions of a namespace.
type DefinitionStore interface {
	// Defined returns them all.
	Defined(ctx context.Context) (broker.Definitions, error)
}

// Resolve returns the entities of f, with the defaults that suit the namespace, and checks what they refer to.
func (f *File) Resolve(ctx context.Context, store DefinitionStore) (broker.Definitions, error) {
	known, err := store.Defined(ctx)
	if err != nil {
		return broker.Definitions{}, err
	}
	defs, err := f.Definitions(known.HasService)
	if err != nil {
		return defs, err
	}
	return defs, f.CheckUses(&defs, &known)
}

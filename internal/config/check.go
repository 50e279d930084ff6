package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/cronspec"
)

// checker validates a File. It keeps only the first error, which is the first line to fix.
type checker struct {
	f    *File
	err  error
	seen map[[2]string]bool // the names of entries, each with its list
}

func newChecker(f *File) *checker { return &checker{f: f, seen: map[[2]string]bool{}} }

// bad records an error at path, unless there already is one.
func (c *checker) bad(text string, path ...any) { c.refuse(errors.New(text), path...) }

// refuse keeps the first error, with the line that path leads to.
func (c *checker) refuse(err error, path ...any) {
	if c.err == nil && err != nil {
		c.err = c.f.Refuse(err, path...)
	}
}

// entryName rejects a missing, illegal or repeated name of entry i of a list.
func (c *checker) entryName(list string, i int, name string, check func(string) error) {
	c.name(list, i, "name", name, check)
	c.unique(list, i, name)
}

// typeName is entryName for a list whose names follow the rules of message types.
func (c *checker) typeName(list string, i int, name string) {
	c.entryName(list, i, name, func(name string) error { return model.CheckTypeName(one(list), name) })
}

// name rejects a name under key that is missing, or that check rejects.
func (c *checker) name(list string, i int, key, value string, check func(string) error) {
	if value == "" {
		c.bad(fmt.Sprintf("%s: %s is missing", one(list), key), list, i)
		return
	}
	c.refuse(check(value), list, i, key)
}

// unique rejects a name that the list had before.
func (c *checker) unique(list string, i int, name string) {
	if c.seen[[2]string{list, name}] {
		c.bad(fmt.Sprintf("%s %q is defined twice", one(list), name), list, i, "name")
	}
	c.seen[[2]string{list, name}] = true
}

// oneOf rejects value unless it is one of allowed; "" stands for a key that is not stated.
func (c *checker) oneOf(value string, allowed []string, path ...any) {
	if value != "" && !slices.Contains(allowed, value) {
		c.bad(fmt.Sprintf("%v must be one of %s, got %q", path[len(path)-1], strings.Join(allowed, ", "), value), path...)
	}
}

// atLeast rejects a number below least, or unreasonably large. nil passes.
func (c *checker) atLeast(v *int, least int, path ...any) {
	c.between(v, least, math.MaxInt32, path...)
}

// between rejects a stated number outside of least to most.
func (c *checker) between(v *int, least, most int, path ...any) {
	if v != nil && (*v < least || *v > most) {
		c.bad(fmt.Sprintf("%v must be a number from %d to %d, got %d", path[len(path)-1], least, most, *v), path...)
	}
}

// inRange returns an error with that text for a stated size or duration outside of least to most.
func inRange[T Size | Duration](v *T, least, most T, text string) error {
	if v != nil && (*v < least || *v > most) {
		return errors.New(text)
	}
	return nil
}

// notBelow is inRange without an upper bound.
func notBelow[T Size | Duration](v *T, least T, text string) error {
	return inRange(v, least, math.MaxInt64, text)
}

// address rejects an invalid listen address. "" passes.
func (c *checker) address(v string, path ...any) {
	if v == "" {
		return
	}
	if _, port, err := net.SplitHostPort(v); err != nil || port == "" {
		c.bad(fmt.Sprintf("%v must be host:port such as 127.0.0.1:9465, or :9465 for all interfaces, got %q", path[len(path)-1], v), path...)
	}
}

// check makes every check that needs no broker.
func (f *File) check() error {
	c := newChecker(f)
	if f.Namespace != "" {
		c.refuse(model.CheckNamespace(f.Namespace), "namespace")
	}
	if f.Name != "" {
		c.refuse(model.CheckTypeName("file", f.Name), "name")
	}
	c.atLeast(f.Revision, 1, "revision")
	if f.Host.RequireSignature && len(f.Host.TrustedKeys) == 0 {
		c.bad("require_signature needs trusted_keys: a list of files with public keys", "host", "require_signature")
	}
	c.address(f.Host.HTTP, "host", "http")
	c.oneOf(f.Host.Telemetry.Attempts, []string{"link", "child"}, "host", "telemetry", "attempts")
	c.oneOf(f.Host.Telemetry.Spans, []string{"full", "compact"}, "host", "telemetry", "spans")
	c.outbound()
	c.api()
	c.webhooks()
	c.databases()
	c.messageTypes()
	c.contracts()
	c.queues()
	c.topics()
	c.services()
	c.priorities()
	c.plugins()
	c.templates()
	c.later()
	return c.err
}

func (c *checker) messageTypes() {
	for i, m := range c.f.MessageTypes {
		c.typeName("message_types", i, m.Name)
		c.oneOf(m.Validation, []string{"none", "empty", "well_formed_xml", "valid_xml", "well_formed_json", "json_schema"},
			"message_types", i, "validation")
		needs := m.Validation == "valid_xml" || m.Validation == "json_schema"
		if needs && len(m.Schemas) == 0 {
			c.bad(fmt.Sprintf("validation %s needs schemas: a list of files", m.Validation), "message_types", i, "validation")
		}
		if !needs && len(m.Schemas) > 0 {
			c.bad("schemas require validation valid_xml or json_schema", "message_types", i, "schemas")
		}
	}
}

func (c *checker) contracts() {
	for i, k := range c.f.Contracts {
		c.typeName("contracts", i, k.Name)
		usable := false
		for _, t := range slices.Sorted(maps.Keys(k.Messages)) {
			c.refuse(model.CheckTypeName("message type", t), "contracts", i, "messages", t)
			if model.SystemType(t) {
				c.bad(fmt.Sprintf("the message type %q is reserved for the system; remove it from the contract", t), "contracts", i, "messages", t)
			}
			c.oneOf(k.Messages[t], []string{string(broker.ByInitiator), string(broker.ByTarget), string(broker.ByAny)},
				"contracts", i, "messages", t)
			usable = usable || k.Messages[t] != string(broker.ByTarget)
		}
		if !usable {
			c.refuse(broker.ErrContractEmpty.With("contract %q", k.Name), "contracts", i)
		}
	}
}

func (c *checker) services() {
	for i, s := range c.f.Services {
		c.entryName("services", i, s.Name, model.CheckServiceName)
		c.name("services", i, "queue", s.Queue, model.CheckQueueName)
	}
}

func (c *checker) priorities() {
	for i, p := range c.f.Priorities {
		c.typeName("priorities", i, p.Name)
		if p.Level == 0 {
			c.bad("priority: level is missing, or 0: a number from 1 (low) to 10 (high)", "priorities", i, "level")
		}
		c.between(&p.Level, 1, 10, "priorities", i, "level")
	}
}

// later runs the checks that depend on other parts of the file.
func (c *checker) later() {
	for i, n := range c.f.Notify {
		c.name("event_notifications", i, "queue", n.Queue, model.CheckEntityName)
		c.name("event_notifications", i, "to", n.To, model.CheckServiceName)
		if n.Event == "" {
			c.bad("event notification: event is missing", "event_notifications", i)
		}
		c.oneOf(n.Event, []string{model.EventQueueDisabled, model.EventQueueActivation, model.EventDeadLetters}, "event_notifications", i, "event")
		for _, p := range c.f.Plugins {
			if n.Event == model.EventQueueActivation && p.Queue == n.Queue {
				c.refuse(broker.ErrActivation.With("queue %q, plugin %q", n.Queue, p.Name), "event_notifications", i)
			}
		}
	}
	for i, s := range c.f.Schedules {
		c.typeName("schedules", i, s.Name)
		c.scheduleTarget(i, s)
		c.refuse(model.CheckPlainType(s.Type), "schedules", i, "type")
		c.cron(i, s)
		c.overlap(i, s)
	}
}

// scheduleTarget checks where a schedule sends, and what.
func (c *checker) scheduleTarget(i int, s Schedule) {
	switch {
	case s.Queue == "" && s.To == "":
		c.bad("schedule: to is missing: name a service in to, or a queue in queue", "schedules", i)
	case s.Queue == "":
		c.name("schedules", i, "to", s.To, model.CheckServiceName)
	case s.To != "":
		c.bad("a schedule sends either to a service (to) or to a queue (queue); remove one", "schedules", i, "queue")
	case slices.ContainsFunc(c.f.Queues, func(q Queue) bool { return q.Name == s.Queue && bool(orZero(q.RequiresSession)) }):
		c.bad(fmt.Sprintf("queue %q has requires_session, and a schedule's message has no session; name another queue", s.Queue), "schedules", i, "queue")
	default:
		c.name("schedules", i, "queue", s.Queue, model.CheckQueueName)
	}
	if len(s.Body) > model.MaxScheduleBody {
		c.bad(fmt.Sprintf("body has %d bytes, and the limit is %d; send a reference to the data", len(s.Body), model.MaxScheduleBody), "schedules", i, "body")
	}
}

// overlap checks what the file alone shows. The apply checks queues that another file defines.
func (c *checker) overlap(i int, s Schedule) {
	c.oneOf(s.Overlap, []string{broker.OverlapAllow, broker.OverlapSkip}, "schedules", i, "overlap")
	forwards := slices.ContainsFunc(c.f.Queues, func(q Queue) bool { return q.Name == s.Queue && q.ForwardTo != "" })
	if s.Overlap == broker.OverlapSkip && (s.To != "" || c.f.isTopic(s.Queue) || forwards) {
		c.bad("overlap: skip needs a queue that keeps each run until it is finished, so no service, topic or forward_to; name such a queue, or remove overlap",
			"schedules", i, "overlap")
	}
}

// cron rejects an invalid or ambiguous cron spec or time zone, at the offending key.
func (c *checker) cron(i int, s Schedule) {
	if s.Cron == "" {
		c.bad("schedule: cron is missing, such as 0 2 * * * for daily at 02:00", "schedules", i)
		return
	}
	_, err := cronspec.Parse(s.Cron, s.Zone, time.Now())
	err = cmp.Or(err, cronspec.CheckNew(s.Cron))
	key := "cron"
	if errors.Is(err, cronspec.ErrZone) && s.Zone != "" {
		key = "time_zone"
	}
	c.refuse(err, "schedules", i, key)
}

// one returns the singular of a list's name.
func one(list string) string {
	if list == "priorities" {
		return "priority"
	}
	return strings.ReplaceAll(strings.TrimSuffix(list, "s"), "_", " ")
}

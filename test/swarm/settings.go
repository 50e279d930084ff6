package main

import (
	"slices"
	"strings"

	"parley/test/swarm/internal/program"
)

// setting is a key of the config file that seeds draw. Limits are sometimes far away and sometimes tiny.
type setting struct {
	key     string
	of      kind
	percent int  // of the runs
	plugin  bool // it is a key of the queue's plugin
	live    bool // the operator may change it during the run
	draw    func(p *plan, d dice, e *entity) any
}

// feature is the same for the keys of a group, such as fairness.
func (s *setting) feature() string {
	group, _, _ := strings.Cut(s.key, ".")
	if group == "jobs" || group == "push" {
		return s.key
	}
	return group
}

func oneOf(values ...any) func(*plan, dice, *entity) any {
	return func(_ *plan, d dice, _ *entity) any { return pick(d, values...) }
}

// when draws one of the values for the entities that meet a condition.
func when(condition func(*plan, *entity) bool, values ...any) func(*plan, dice, *entity) any {
	return func(p *plan, d dice, e *entity) any {
		if !condition(p, e) {
			return nil
		}
		return pick(d, values...)
	}
}

func with(key string) func(*plan, *entity) bool {
	return func(_ *plan, e *entity) bool { return e.settings[key] != nil }
}

func isService(_ *plan, e *entity) bool      { return e.service != "" }
func noSubscription(_ *plan, e *entity) bool { return e.topic == nil }
func runsModule(p *plan, e *entity) bool     { return p.has["plugin"] && e.consumer == handler }
func usesFiles(p *plan, e *entity) bool      { return runsModule(p, e) && e.packsFiles }
func pushes(_ *plan, e *entity) bool         { return e.consumer == push }

func drawInstances(p *plan, d dice, e *entity) any {
	switch {
	case !runsModule(p, e):
		return nil
	case d.chance(15):
		return "per_attempt"
	}
	return "warm"
}

// quick is false where a limit on concurrency would make the run take minutes.
func quick(p *plan, _ *entity) bool { return !p.has["slow"] }

// settings are drawn in this order. A draw returns nil where its setting does not fit. The plan itself sets forward_to, jobs, rules and the like.
var settings = []setting{
	{key: "retention", of: messageQueue, percent: 30, draw: when(isService, "on")},
	{key: "archive", of: messageQueue, draw: when(with("retention"), "on")},
	{key: archiveKey, of: messageQueue, draw: when(with("archive"), "app")},
	{key: "archive_retention", of: messageQueue, percent: 40, draw: drawArchiveRetention},
	{key: "auto_end", of: messageQueue, percent: 30, draw: when(isService, "off")},
	{key: "poison_message_handling.status", of: worker, percent: 30, draw: oneOf("on")},
	{key: "poison_message_handling.rollbacks", of: worker, draw: oneOf(2, 3, 5, 1000)},
	{key: "poison_message_handling.scope", of: worker, draw: oneOf("message", "queue")},
	{key: "max_delivery_count", of: worker, percent: 50, live: true, draw: drawDeliveryLimit},
	{key: "retry.initial", of: worker, percent: 25, live: true, draw: oneOf("0s", "1ms", "300ms")},
	{key: "retry.max", of: worker, live: true, draw: oneOf("300ms", "1s")},
	{key: "retry.multiplier", of: worker, live: true, draw: oneOf(1, 1.5, 10)},
	{key: "retry.jitter", of: worker, live: true, draw: oneOf(0.2, 1)},
	{key: "lock_duration", of: worker, percent: 20, live: true, draw: oneOf("1s", "5s")},
	{key: "expected_duration", of: worker, percent: 10, live: true, draw: oneOf("15m", "2h")},
	{key: "max_message_size", of: worker | sink | topic, percent: 15, draw: drawMessageLimit},
	{key: "max_size", of: anyQueue, percent: 30, live: true, draw: drawQuota},
	{key: "on_full_target", of: worker, percent: 40, live: true, draw: oneOf("wait", "wait", "dead_letter")},
	{key: "max_state_size", of: worker, percent: 10, live: true, draw: oneOf(64, "1MiB")},
	{key: "default_message_time_to_live", of: messageQueue | sink | topic, percent: 15, draw: drawTimeToLive},
	{key: "dead_lettering_on_message_expiration", of: messageQueue, percent: 70, draw: drawExpiry},
	{key: "expire_whole_sessions", of: messageQueue, percent: 30, draw: when(with("default_message_time_to_live"), "on")},
	{key: "on_dead_letter", of: messageQueue, percent: 35, draw: drawOnDeadLetter},
	{key: "forward_dead_letters_to", of: messageQueue, percent: 10, draw: drawMorgue},
	{key: "dead_letter_retention", of: anyQueue, percent: 10, live: true, draw: oneOf("1h", "30d")},
	{key: "durable", of: anyQueue | topic, percent: 100, draw: drawDurable},
	{key: "priority_aging", of: worker | sink, percent: 10, draw: oneOf("50ms", "1h")},
	{key: "status", of: anyQueue, percent: 5, draw: oneOf("active")},
	{key: "validate_messages", of: anyQueue | topic, percent: 10, draw: when(noSubscription, "on")},
	{key: "requires_session", of: messageQueue, percent: 40, draw: when(func(_ *plan, e *entity) bool { return !e.lacksSession && e.service == "" }, "on")},
	{key: "requires_duplicate_detection", of: anyQueue | topic, percent: 15, draw: when(func(_ *plan, e *entity) bool { return e.topic == nil && !e.debounces }, "on")},
	{key: "duplicate_detection_history_time_window", of: anyQueue | topic, percent: 50, draw: when(with("requires_duplicate_detection"), "1h", "168h")},
	{key: "rate_limit.rate", of: worker | sink, percent: 12, live: true, draw: oneOf("40/s", "100000/s")},
	{key: "rate_limit.burst", of: worker | sink, draw: when(with("rate_limit.rate"), 1, 1000)},
	{key: "fairness.key", of: worker | sink, percent: 20, live: true, draw: when(func(p *plan, e *entity) bool { return !with("priority_aging")(p, e) }, program.Tenant)},
	{key: "fairness.max_concurrency", of: worker, draw: when(func(p *plan, e *entity) bool { return quick(p, e) && with("fairness.key")(p, e) }, 1, 100)},
	{key: "fairness.rate", of: worker, draw: when(with("fairness.key"), "25/s", "100000/s")},
	{key: "fairness.burst", of: worker, draw: when(with("fairness.rate"), 1, 1000)},
	{key: "compression", of: anyQueue | topic, percent: 20, live: true, draw: when(noSubscription, "zstd")},
	{key: "jobs.retention", of: anyJobQueue, percent: 20, draw: drawEviction("1s", "1h")},
	{key: "jobs.max_finished", of: anyJobQueue, percent: 25, draw: drawEviction(1, 100000)},
	{key: "jobs.max_finished_bytes", of: anyJobQueue, percent: 15, draw: drawEviction(200, "1GiB")},
	{key: "jobs.keep_input", of: anyJobQueue, percent: 10, live: true, draw: oneOf("on", "off")},
	{key: historyKey, of: anyJobQueue, draw: oneOf("app")},
	{key: "jobs.history.keep", of: anyJobQueue, percent: 50, draw: when(with(historyKey), "1h", "90d")},
	{key: "jobs.max_wait", of: jobQueue, percent: 30, live: true, draw: oneOf("200ms", "1h")},
	{key: "filter_dialect", of: topic, percent: 30, draw: oneOf("azure")},
	{key: "dead_lettering_on_filter_errors", of: sink | forwarder, percent: 30, draw: when(func(_ *plan, e *entity) bool { return e.topic != nil }, "off")},

	{key: "max_queue_readers", of: worker, plugin: true, percent: 35, draw: when(quick, 1, 2, 32)},
	{key: "top", of: messageQueue, plugin: true, percent: 80, draw: when(runsModule, 2, 8, 32, 100)},
	{key: "batch_wait", of: messageQueue, plugin: true, percent: 45, draw: drawBatchWait},
	{key: "instances", of: worker, plugin: true, percent: 60, draw: drawInstances},
	{key: "max_invocations", of: worker, plugin: true, percent: 20, draw: when(runsModule, 5, 100000)},
	{key: "limits.time", of: worker, plugin: true, percent: 30, draw: when(func(p *plan, e *entity) bool { return quick(p, e) && runsModule(p, e) }, "5s", "15s")},
	{key: "limits.memory", of: worker, plugin: true, draw: when(runsModule, "48MiB", "256MiB")},
	{key: "limits.fuel", of: worker, plugin: true, draw: when(runsModule, 1_000_000_000_000)},
	{key: "limits.output", of: worker, plugin: true, draw: when(runsModule, "1KiB", "1MiB")},
	{key: "limits.effects", of: worker, plugin: true, draw: when(runsModule, 100, 10000)},
	{key: "limits.effect_bytes", of: worker, plugin: true, draw: when(runsModule, "64KiB", "8MiB")},
	{key: "limits.host_calls", of: worker, plugin: true, draw: when(runsModule, 5000, 1000000)},
	{key: "limits.tmp_bytes", of: worker, plugin: true, draw: when(usesFiles, "70KiB", "1GiB")},
	{key: "limits.tmp_files", of: worker, plugin: true, draw: when(usesFiles, 1, 100000)},
	{key: "limits.http_time", of: worker, plugin: true, draw: when(pushes, "1s", "5s")},
	{key: "limits.http_calls", of: worker, plugin: true, draw: when(uploads, 1, 1000)},
	{key: "limits.http_open", of: worker, plugin: true, draw: when(uploads, 1, 16)},
	{key: "limits.http_request", of: worker, plugin: true, draw: when(uploads, "3MiB", "16MiB")},
	{key: "limits.http_response", of: worker, plugin: true, draw: when(uploads, "1KiB", "16MiB")},
	{key: "on_unavailable", of: worker, plugin: true, percent: 30, draw: when(pushes, "fail")},
	{key: "max_postponement", of: worker, plugin: true, percent: 15, draw: drawPostponement("1s", "1h")},
	{key: "max_unanswered", of: worker, plugin: true, percent: 15, draw: drawPostponement(1, 100)},
	{key: "unavailable_statuses", of: worker, plugin: true, percent: 30, draw: when(func(p *plan, e *entity) bool { return pushes(p, e) && e.plugin["on_unavailable"] == nil }, []int{529})},
	{key: "trace_paths", of: worker, plugin: true, percent: 15, draw: oneOf("on")},
	{key: "service_name", of: worker, plugin: true, percent: 15, draw: oneOf("billing", "shop/api v2")},
	{key: "push.headers", of: worker, plugin: true, percent: 30, draw: when(pushes, map[string]string{"X-Swarm": "1"})},
}

func (p *plan) drawSettings() {
	for _, e := range p.all(anyJobQueue) {
		e.evicts = p.isShortOfMemory()
	}
	for _, s := range settings {
		if !p.has[s.feature()] {
			continue
		}
		d := newDice(p.seed, "values of "+s.key)
		for _, e := range p.all(s.of) {
			if !d.chance(75) {
				continue
			}
			switch value := s.draw(p, d, e); {
			case value == nil:
			case s.plugin:
				e.plugin[s.key] = value
			default:
				e.settings[s.key] = value
			}
		}
	}
}

func drawDeliveryLimit(_ *plan, d dice, e *entity) any {
	e.deadLetters = true
	return pick(d, 1, 2, 3)
}

// headroom is for the properties of a message, or for a result.
const headroom = 2 << 10

// drawMessageLimit leaves room for all but padded messages.
func drawMessageLimit(_ *plan, d dice, e *entity) any {
	if e.topic != nil {
		return nil
	}
	if e.is(worker) && d.chance(60) {
		return e.largest + headroom
	}
	return "1MiB"
}

const roomyQuota = "1GiB"

// drawQuota gives no tiny one to a queue that could fill up with programs that wait for room in it, or that nobody receives from.
func drawQuota(_ *plan, d dice, e *entity) any {
	if e.is(worker) && !e.feedsItself && d.chance(40) {
		e.evicts, e.settings["max_message_size"] = true, e.largest+headroom
		return 2*e.largest + headroom
	}
	return roomyQuota
}

func (p *plan) hasTinyQuota(e *entity) bool {
	return slices.ContainsFunc(p.valuesOf(e, "max_size"), func(value any) bool { return value != nil && value != roomyQuota })
}

func drawTimeToLive(p *plan, d dice, e *entity) any {
	switch {
	case e.is(topic) && p.arrivals[e.name] == nil: // it may forward to a job queue
		return nil
	case e.is(messageQueue) && e.service == "" && d.chance(60):
		e.expires, e.drops = true, true
		return pick(d, "300ms", "1s")
	}
	return "1h"
}

func drawExpiry(_ *plan, _ dice, e *entity) any {
	if e.settings["default_message_time_to_live"] == nil {
		return nil
	}
	e.drops = false
	return "on"
}

// drawDurable lets some queues lose sends in a failover, while others wait for the replica and repeat theirs.
func drawDurable(p *plan, d dice, e *entity) any {
	switch {
	case e.topic != nil:
		return nil
	case p.has["replica"]:
		return 1
	case p.has["failover"]:
		return pick[any](d, 0, nil) // auto by omission, which the last release takes too
	}
	return nil
}

func drawOnDeadLetter(_ *plan, d dice, e *entity) any {
	if e.service == "" && d.chance(20) {
		return "end" // a session continues
	}
	return pick(d, "park", "continue")
}

func drawMorgue(p *plan, d dice, e *entity) any {
	if e.settings["on_dead_letter"] == "park" {
		return nil
	}
	if p.morgue == nil {
		p.morgue = p.add(d, sink)
	}
	return p.morgue.name
}

func drawEviction(tiny, far any) func(*plan, dice, *entity) any {
	return func(_ *plan, d dice, e *entity) any {
		if d.chance(20) {
			return far
		}
		e.evicts = true
		return tiny
	}
}

func drawPostponement(tiny, far any) func(*plan, dice, *entity) any {
	return func(p *plan, d dice, e *entity) any {
		if !runsModule(p, e) && !pushes(p, e) || e.plugin["on_unavailable"] != nil {
			return nil
		}
		e.deadLetters = true
		return pick(d, tiny, far)
	}
}

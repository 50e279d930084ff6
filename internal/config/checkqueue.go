package config

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
)

// Bounds of a queue's lock duration: the documented maximum (EN-4) and Parley's minimum.
const (
	leastLock    = second
	greatestLock = Duration(5 * time.Minute)
)

func (c *checker) queues() {
	for i, q := range c.f.Queues {
		c.entryName("queues", i, q.Name, model.CheckQueueName)
		settings := q.settings(false)
		c.settings(&q, &settings, "queues", i)
	}
}

// settings validates the settings of a queue or subscription. filled includes the defaults, and at is its path.
func (c *checker) settings(q *Queue, filled *broker.QueueSettings, at ...any) {
	to := func(path ...any) []any { return slices.Concat(at, path) }
	c.atLeast(q.MaxDelivery, 1, to("max_delivery_count")...)
	c.atLeast(q.Poison.Rollbacks, 1, to("poison_message_handling", "rollbacks")...)
	c.oneOf(q.Poison.Scope, []string{"message", "queue"}, to("poison_message_handling", "scope")...)
	c.oneOf(q.Status, []string{"active", "disabled", "send_disabled", "receive_disabled"}, to("status")...)
	c.oneOf(q.OnDeadLetter, []string{"continue", "park", "end"}, to("on_dead_letter")...)
	c.oneOf(q.OnFullTarget, []string{"dead_letter", "wait"}, to("on_full_target")...)
	if d := q.LockDuration; d != nil && (*d < leastLock || *d > greatestLock) {
		c.bad(fmt.Sprintf("lock_duration must be %s to %s, got %s", leastLock, greatestLock, *d), to("lock_duration")...)
	}
	c.messageSize(q.MaxMessageSize, to("max_message_size")...)
	c.retry(q.Retry, to("retry")...)
	c.flowControl(filled, at...)
	c.jobs(q, filled, at...)
	if q.ArchiveDatabase != "" {
		_, err := c.f.FindDatabase(q.ArchiveDatabase)
		c.refuse(err, to("archive_database")...)
	}
	c.refuse(model.CheckQueueSettings(filled), at...) // whatever else the broker rejects, before anything is applied
}

func (c *checker) messageSize(s *Size, path ...any) {
	c.refuse(inRange(s, 1, model.GreatestMessageSize, "max_message_size must be 1 byte to 512MiB"), path...)
}

// retry checks a queue's backoff settings.
func (c *checker) retry(r Retry, at ...any) {
	if r.Multiplier != nil && !(*r.Multiplier >= 1 && *r.Multiplier <= 100) {
		c.bad(fmt.Sprintf("multiplier must be 1 to 100, got %v", *r.Multiplier), append(at, "multiplier")...)
	}
	if r.Jitter != nil && !(*r.Jitter >= 0 && *r.Jitter <= 1) {
		c.bad(fmt.Sprintf("jitter must be 0 to 1, got %v", *r.Jitter), append(at, "jitter")...)
	}
	if r.Initial != nil && r.Max != nil && *r.Max < *r.Initial {
		c.bad(fmt.Sprintf("retry: max (%s) is below initial (%s)", *r.Max, *r.Initial), append(at, "max")...)
	}
}

// plugins checks the list plugins. serve checks the modules themselves.
func (c *checker) plugins() {
	owner := map[string]string{}
	for i, p := range c.f.Plugins {
		c.typeName("plugins", i, p.Name)
		p.Queue = c.pluginQueue(i)
		if p.Push != nil {
			c.push(i)
		}
		c.postponement(i)
		if len(p.ServiceName) > maxServiceName {
			c.bad(fmt.Sprintf("service_name must have at most %d bytes", maxServiceName), "plugins", i, "service_name")
		}
		if first, taken := owner[p.Queue]; taken {
			c.bad(fmt.Sprintf("queue %q already has the plugin %q: a queue can have only one", p.Queue, first), "plugins", i, "queue")
		}
		owner[p.Queue] = p.Name
		c.between(p.MaxReaders, 0, host.MaxReadersLimit, "plugins", i, "max_queue_readers")
		c.atLeast(p.Top, 1, "plugins", i, "top")
		c.refuse(c.f.CheckBatch(p.Queue, orZero(p.Top), (*time.Duration)(p.BatchWait), nil), "plugins", i, "batch_wait")
		c.atLeast(p.MaxInvocations, 1, "plugins", i, "max_invocations")
		c.oneOf(p.Instances, []string{"pooled", "warm", "per_attempt"}, "plugins", i, "instances")
		for j, k := range p.Capabilities {
			c.refuse(checkGrant(k), "plugins", i, "capabilities", j)
		}
		for _, name := range slices.Sorted(maps.Keys(p.Secrets)) {
			c.refuse(CheckCapability(string(guest.SecretOf)+name), "plugins", i, "secrets", name)
		}
		c.environment(i)
		c.limits(&p.Limits, "plugins", i, "limits")
	}
}

// CheckLimits rejects invalid plugin limits. at is their path in the document.
func (d Document) CheckLimits(l *Limits, at ...any) error {
	c := newChecker(&File{Document: d})
	c.limits(l, at...)
	return c.err
}

// limits checks a plugin's resource limits.
func (c *checker) limits(l *Limits, at ...any) {
	to := func(key string) []any { return append(slices.Clone(at), key) }
	c.refuse(notBelow(l.Time, Duration(time.Millisecond), "time must be at least 1ms"), to("time")...)
	c.refuse(inRange(l.Memory, wasmPage, 4<<30, "memory must be 64KiB (one page) to 4GiB"), to("memory")...)
	c.refuse(notBelow(l.Output, 1, "output must be at least 1 byte"), to("output")...)
	c.refuse(notBelow(l.Reply, 1, "reply must be at least 1 byte"), to("reply")...)
	c.refuse(notBelow(l.EffectBytes, 1, "effect_bytes must be at least 1 byte"), to("effect_bytes")...)
	c.refuse(notBelow(l.TmpBytes, 1, "tmp_bytes must be at least 1 byte"), to("tmp_bytes")...)
	c.between(l.Fuel, 1, guest.MaxFuel, to("fuel")...)
	c.atLeast(l.Effects, 1, to("effects")...)
	c.atLeast(l.HostCalls, 1, to("host_calls")...)
	c.atLeast(l.TmpFiles, 1, to("tmp_files")...)
	c.atLeast(l.HTTPCalls, 1, to("http_calls")...)
	c.atLeast(l.HTTPOpen, 1, to("http_open")...)
	c.refuse(inRange(l.HTTPRequest, 1, maxHTTPBytes, "http_request must be 1 byte to 1GiB"), to("http_request")...)
	c.refuse(inRange(l.HTTPResponse, 1, maxHTTPBytes, "http_response must be 1 byte to 1GiB"), to("http_response")...)
	c.refuse(notBelow(l.HTTPTime, Duration(time.Millisecond), "http_time must be at least 1ms"), to("http_time")...)
}

// maxHTTPBytes keeps lengths within the 32 bits of the ABI.
const maxHTTPBytes = 1 << 30

// wasmPage is the unit of WebAssembly memory.
const wasmPage = 64 << 10

// maxServiceName is the length at which telemetry shortens a label.
const maxServiceName = 128

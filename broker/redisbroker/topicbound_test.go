package redisbroker

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

const (
	floodMemory = 16 << 20
	floodBody   = floodSchedules * model.MaxScheduleBody
	stalled     = "t/Subscriptions/stalled"
)

// wayIn is a way into the topic t.
type wayIn struct {
	name string
	uses string // the fields of broker.SendOptions, and the Lua files that store messages, which it covers

	topic, source func(*broker.QueueSettings) // changes to t, and to the bounded queue source
	// offer returns the ids of what will arrive for m, with spaces between them. It returns "" or ErrQuota if m was not accepted.
	offer func(x *rig, m broker.Outgoing) (id string, err error)
	// advance, if there is one, moves an accepted message on that has not reached the topic.
	advance func(x *rig)
}

var waysIn = []wayIn{
	{name: "send", uses: "publish.lua", offer: sendingWith(func(string) broker.SendOptions { return broker.SendOptions{} })},
	{name: "keyed send", uses: "IdempotencyKey IdempotencyWindow", offer: sendingWith(keyed)},
	{name: "webhook", uses: "AnyContent StoreWhileOff ForgetOnPurge", offer: sendingWith(func(id string) broker.SendOptions {
		return broker.SendOptions{IdempotencyKey: id, AnyContent: true, StoreWhileOff: true, ForgetOnPurge: true}
	})},
	{name: "duplicate detection", topic: func(q *broker.QueueSettings) { q.DetectDuplicates = true }, offer: sendingTo("t", 0)},
	{name: "rule that reads the number", uses: "append.lua", topic: func(q *broker.QueueSettings) { q.Topic.FilterDialect = model.DialectAzure }, offer: sendingTo("t", 0)},
	{name: "short delay", uses: "due.lua lazy/scheduled.lua", offer: sendingTo("t", time.Millisecond)},
	{name: "long delay", topic: func(q *broker.QueueSettings) { q.MaxSize = record.RelayBytes }, offer: sendingTo("t", time.Hour)},
	{name: "commit", uses: "lazy/effects.lua", offer: sendingTo("source", 0), advance: passOn},
	{name: "commit that waits", uses: "arrive.lua", source: func(q *broker.QueueSettings) { q.WaitOnFullTarget = true }, offer: sendingTo("source", 0), advance: passOn},
	{name: "forward", uses: "lazy/reach.lua", source: func(q *broker.QueueSettings) { q.ForwardTo = "t" }, offer: sendingTo("source", 0)},
	{
		name: "forwarded dead letter", uses: "adopt.lua", source: func(q *broker.QueueSettings) { q.ForwardDeadTo = "t" }, offer: sendingTo("source", 0),
		advance: func(x *rig) {
			x.settleAtSource(func(*broker.Message) model.Settlement { return model.Settlement{Verdict: model.VerdictDeadLetter} })
		},
	},
	{name: "resubmitted commit", uses: "lazy/again.lua", offer: sendingTo("source", 0), advance: func(x *rig) {
		if !x.resubmitFirst() {
			passOn(x)
		}
	}},
	{
		name: "resubmitted forward", uses: "lazy/back.lua", source: func(q *broker.QueueSettings) { q.ForwardTo = "t" }, offer: sendingTo("source", 0),
		advance: func(x *rig) { x.resubmitFirst() },
	},
	{name: "schedule of a file", uses: "lazy/overlap.lua", offer: runningSchedules(false, false)},
	{name: "run-time schedule", offer: runningSchedules(true, false)},
	{name: "schedule that is run now", offer: runningSchedules(true, true)},
}

// notWaysIn has the other options and Lua files, by the reason why this test leaves them out.
var notWaysIn = map[string]string{
	"only for job queues":                          "JobOwner Signal AsSignal expelled_audit.lua job/",
	"they take the path of a keyed send":           "MessageKeys",
	"notifications go to services' queues":         "lazy/notify.lua",
	"it defines the function that all others call": "lib/entry.lua",
}

// The outbox needs PostgreSQL, so its flood is TestOutboxRowsWaitForAFullTopic in internal/runner/postgres.
func TestEveryWayIntoATopicIsListed(t *testing.T) {
	t.Parallel()
	listed := strings.Fields(strings.Join(slices.Collect(maps.Values(notWaysIn)), " "))
	for _, way := range waysIn {
		listed = append(listed, strings.Fields(way.uses)...)
	}
	var found []string
	for field := range reflect.TypeFor[broker.SendOptions]().Fields() {
		found = append(found, field.Name)
	}
	stores, sources := regexp.MustCompile(`\b(append_plain|append_scheduled|deliver|send_to)\(`), os.DirFS("internal/scripts")
	must(t, fs.WalkDir(sources, ".", func(name string, _ fs.DirEntry, err error) error {
		if source, _ := fs.ReadFile(sources, name); path.Ext(name) == ".lua" && stores.Match(source) {
			found = append(found, name)
		}
		return err
	}))
	for _, name := range found {
		if !slices.Contains(listed, name) && !slices.Contains(listed, path.Dir(name)+"/") {
			t.Errorf("%s may be a new way into a topic: add it to waysIn, or to notWaysIn with a reason", name)
		}
	}
}

func TestNoWayIntoAStalledTopicFillsRedis(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	server := redistest.Start(t, redistest.MaxMemory(strconv.Itoa(floodMemory)))
	for _, way := range waysIn {
		t.Run(way.name, func(t *testing.T) {
			must(t, server.Client(t).FlushAll(t.Context()).Err())
			x := newRigOn(t, server, nil)
			way.define(x)
			accepted := way.flood(x)
			if arrived := way.drain(x, len(accepted)); !slices.Equal(arrived, accepted) {
				t.Errorf("accepted %v, arrived %v", accepted, arrived)
			}
			x.wantCounts("t", broker.Counts{})
			x.audit()
		})
	}
}

func (way wayIn) define(x *rig) {
	topic, subscription, source := broker.DefaultTopic("t"), broker.DefaultSubscription("t", "stalled"), broker.DefaultQueue("source", false)
	subscription.MaxSize, source.MaxSize = 2*floodBody, 2*floodBody
	if way.topic != nil {
		way.topic(&topic)
	}
	if way.source != nil {
		way.source(&source)
	}
	if topic.Topic.FilterDialect != "" {
		subscription.Subscription.Rules[0].SQL = "sys.SequenceNumber > 0"
	}
	applyDefinitions(x.t, x.b, broker.Definitions{Queues: []broker.QueueSettings{topic, subscription, source}})
}

// flood offers ten times the memory of Redis, and returns the ids of what was accepted.
func (way wayIn) flood(x *rig) (accepted []string) {
	body := make([]byte, floodBody)
	for i := range 10 * floodMemory / floodBody {
		ids, err := way.offer(x, broker.Outgoing{MessageID: strconv.Itoa(i), Body: body})
		if errors.Is(err, broker.ErrQuota) {
			ids, err = "", nil
		}
		x.ok(err)
		accepted = append(accepted, strings.Fields(ids)...)
		if ids == "" && i%16 > 0 {
			continue
		}
		if way.advance != nil {
			way.advance(x)
		}
		x.after(100 * time.Millisecond)
		if topic := x.info("t"); topic.Bytes > record.RelayBytes+floodBody || topic.Counts.TransferDeadLetter > 0 {
			x.t.Fatalf("after %d accepted messages, the topic has %d bytes and %+v", len(accepted), topic.Bytes, topic.Counts)
		}
	}
	x.send("q", 1, broker.Outgoing{Body: body}) // Redis has room for others
	if len(accepted) == 0 {
		x.t.Error("nothing was accepted")
	}
	return accepted
}

// drain consumes the subscription, and repairs the source whenever nothing is left to arrive.
func (way wayIn) drain(x *rig, count int) (arrived []string) {
	for _, s := range x.allSchedules() {
		x.ok(x.b.PauseSchedule(x.t.Context(), s.Name, true))
	}
	x.after(2 * time.Hour)
	for idle := 0; idle < 20 && len(arrived) <= count; idle++ {
		got, err := x.b.Receive(x.t.Context(), stalled, model.ReceiveOptions{Max: 10})
		x.ok(err)
		for _, d := range got {
			arrived = append(arrived, d.Unit.Messages[0].MessageID)
		}
		if len(got) > 0 {
			x.settle(stalled, got, model.Settlement{})
			idle = 0
		} else if (x.info("source").ForwardDeadTo != "" || !x.resubmitFirst()) && way.advance != nil {
			way.advance(x)
		}
		x.after(time.Second)
	}
	return arrived
}

func sendingWith(options func(id string) broker.SendOptions) func(*rig, broker.Outgoing) (string, error) {
	return func(x *rig, m broker.Outgoing) (string, error) {
		_, err := x.b.SendWith(x.t.Context(), "t", options(m.MessageID), m)
		return m.MessageID, err
	}
}

func sendingTo(queue string, delay time.Duration) func(*rig, broker.Outgoing) (string, error) {
	return func(x *rig, m broker.Outgoing) (string, error) {
		m.Delay = delay
		_, err := x.b.Send(x.t.Context(), queue, m)
		return m.MessageID, err
	}
}

// floodSchedules run together, since one body is small.
const floodSchedules = 16

// runningSchedules offers the next run of each schedule.
func runningSchedules(isRuntime, isByHand bool) func(*rig, broker.Outgoing) (string, error) {
	return func(x *rig, m broker.Outgoing) (ids string, err error) {
		if m.MessageID == "0" {
			x.defineSchedules(isRuntime, map[bool]string{false: "* * * * *", true: "@yearly"}[isByHand])
		}
		before := x.allSchedules()
		if !isByHand {
			x.after(time.Minute)
		}
		for i := 0; isByHand && i < len(before) && err == nil; i++ {
			_, err = x.b.RunSchedule(x.t.Context(), &before[i])
		}
		for i, s := range x.allSchedules() {
			if !s.Last.Equal(before[i].Last) {
				ids += fmt.Sprint(s.Name, "@", s.Last.UnixMilli(), " ")
			}
		}
		if errors.Is(err, broker.ErrQuota) {
			return ids, nil
		}
		return ids, err
	}
}

func (x *rig) defineSchedules(isRuntime bool, cron string) {
	var file broker.Definitions
	for i := range floodSchedules {
		s := broker.Schedule{Name: fmt.Sprintf("s%02d", i), Cron: cron, ToQueue: "t", Body: strings.Repeat("x", model.MaxScheduleBody)}
		if !isRuntime {
			file.Schedules = append(file.Schedules, s)
			continue
		}
		_, err := x.b.SetSchedule(x.t.Context(), broker.RuntimeSchedule{Name: s.Name, Cron: cron, Queue: "t", Body: s.Body}, nil)
		x.ok(err)
	}
	_, err := x.b.Apply(x.t.Context(), file, false)
	x.ok(err)
}

func (x *rig) allSchedules() []broker.ScheduleInfo {
	all, _, err := x.b.SchedulePage(x.t.Context(), "", floodSchedules, func(string) bool { return true })
	x.ok(err)
	return all
}

// passOn is a handler of the queue source that sends its message to the topic.
func passOn(x *rig) {
	x.settleAtSource(func(m *broker.Message) model.Settlement {
		return model.Settlement{Effects: []model.Effect{{Kind: model.EffectSendTo, Queue: "t", Message: broker.Outgoing{MessageID: m.MessageID, Body: m.Body}}}}
	})
}

// settleAtSource settles the next message of the queue source, unless that is empty or held back.
func (x *rig) settleAtSource(decide func(*broker.Message) model.Settlement) {
	got, err := x.b.Receive(x.t.Context(), "source", model.ReceiveOptions{})
	x.ok(err)
	if len(got) > 0 {
		x.settle("source", got, decide(&got[0].Unit.Messages[0]))
	}
}

// resubmitFirst tries the oldest dead letter of the queue source, and reports whether there is one.
func (x *rig) resubmitFirst() bool {
	for _, letters := range []string{"source/$DeadLetterQueue", "source/$Transfer/$DeadLetterQueue"} {
		found, err := x.b.Peek(x.t.Context(), letters, 0, 1)
		x.ok(err)
		if len(found) > 0 {
			if _, err := x.b.Resubmit(x.t.Context(), letters, found[0].SequenceNumber); !errors.Is(err, broker.ErrQuota) {
				x.ok(err)
			}
			return true
		}
	}
	return false
}

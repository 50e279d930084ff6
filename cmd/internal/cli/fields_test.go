package cli

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/hostcmd"
	"parley/cmd/internal/cli/plugincmd"
	"parley/cmd/internal/cli/term"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/plugin/manifest"
	"parley/internal/runner/meter"
)

var update = flag.Bool("update", false, "write testdata/fields.golden anew")

// exampleTime is in every example.
var exampleTime = time.Date(2026, 1, 31, 2, 3, 4, 567_000_000, time.FixedZone("CET", 3600))

func exampleMessage(at time.Time) broker.Message {
	return broker.Message{
		SequenceNumber: 7, MessageID: "id-7", SessionID: "s", Type: "//shop/StockRequest", Conversation: "handle", Group: "group",
		MessageSeq: 3, Service: "//shop/Inventory", FarService: "//shop/Web", Contract: "//shop/Stock", Validation: "X", Priority: 5,
		Status: broker.StatusDead, EnqueuedAt: at, ExpiresAt: at.Add(time.Hour), ScheduledAt: at, DeliveryCount: 10, PoisonCount: 2,
		Properties:    map[string]string{"event": "push", "a": "<b>&", "price": "2.0", "due": "2026-11-30T00:00:00Z"},
		PropertyTypes: map[string]broker.PropertyType{"price": broker.PropertyFloat, "due": broker.PropertyTime},
		StandardProperties: broker.StandardProperties{
			ContentType: "application/json", CorrelationID: "id-6", PartitionKey: "k", ReplyTo: "answers", ReplyToSessionID: "r", Subject: "stock", To: "shop",
		},
		Body: []byte(`{"qty":1} <&>`),
		Dead: &broker.DeadLetter{Reason: "MaxDeliveryCountExceeded", Description: "d", Source: "inventory", At: at, LastError: "Trap: unreachable", Parks: true, Attempts: []broker.Attempt{
			{At: at, Host: "web1:7", Outcome: "Trap", Text: "unreachable", Digest: "00", TraceID: "4bf92f3577b34da6a3ce929d0e0e4736"},
		}},
	}
}

func exampleQueue(at time.Time) broker.QueueInfo {
	return broker.QueueInfo{
		QueueSettings: broker.DefaultQueue("inventory", true), Status: broker.QueueOff,
		Counts: broker.Counts{
			Ready: 1, Locked: 2, Deferred: 3, Scheduled: 4, Retrying: 5, DeadLetter: 6, Transmission: 7, TransferDeadLetter: 8, Retained: 9, Total: 45,
		},
		EntriesLost: 1, Open: 2, Ended: 3, Services: []string{"//shop/Inventory"}, Readers: 4, Bytes: 1234, DeadReasons: []broker.ReasonCount{{Reason: "NoPrice", Now: 2, Ever: 3}},
		Transmit: []broker.TransmitInfo{{Target: "//shop/Web", Waiting: 7, Status: "target queue disabled", NextTry: at}},
		Disabled: &broker.Disabled{Since: at, Reason: model.DisabledByPoison, Failures: 5, SequenceNumber: 7, MessageID: "id-7", LastError: "Trap: unreachable"},
		Oldest:   at, Holders: []broker.Holder{{Name: "anna@web1", Messages: 2, Since: at, Until: at}},
		Parked: 2, ParkedFirst: []broker.ParkedGroup{{SessionID: "s", DeadLetters: []int64{1, 2}, Waiting: 3}},
	}
}

func exampleEndpoint(at time.Time) broker.Endpoint {
	return broker.Endpoint{
		Handle: "handle", ConversationID: "conversation", Group: "group", Queue: "inventory", Service: "//shop/Inventory",
		FarService: "//shop/Web", FarHandle: "far", Contract: "//shop/Stock", Initiator: true, State: broker.StateConversing,
		Priority: 5, CreatedAt: at, ExpiresAt: at, TimerDue: at, TimerCron: "* * * * *", NextSend: 4, NextReceive: 2, Waiting: 1, InTransmission: 1,
	}
}

// examples has one value of every kind of line, all fields set.
func examples() []any {
	return slices.Concat(examplesOfState(exampleTime), examplesOfActions(exampleTime), examplesOfDead(exampleTime), examplesOfHosts(exampleTime), examplesOfCases())
}

// examplesOfState are messages, queues and conversations.
func examplesOfState(at time.Time) []any {
	message, queue, endpoint := exampleMessage(at), exampleQueue(at), exampleEndpoint(at)
	dead := convert.Message(&message)
	plain := convert.Message(&broker.Message{SequenceNumber: 1, MessageSeq: -1, Status: broker.StatusLocked, EnqueuedAt: at, Body: []byte{0xff, 0}})
	plain.Lock = &api.Lock{LockToken: "token", LockedUntil: api.Time(at)}
	topic, rule := broker.QueueInfo{QueueSettings: broker.DefaultTopic("orders"), Status: broker.QueueActive, Unrouted: 3}, broker.Rule{Name: "r", SQL: "n > 1", Action: "REMOVE n"}
	topic.Topic.Unrouted = "others"
	queue.Subscription = &broker.Subscription{Rules: []broker.Rule{rule}}
	return []any{
		convert.Topic(&topic, []string{"billing", "others"}), convert.Rule(rule),
		api.RuleVerdict{Rule: convert.Rule(rule), Verdict: "true", Explanation: "true  n > 1", Result: "a copy"},
		dead, plain, convert.Queue(&queue), convert.QueueState(&queue, map[string][]string{queue.Name: {"web1:7"}, queue.Name + "/$DeadLetterQueue": {"web2:7"}}), convert.Endpoint(&endpoint),
		convert.Timer(&endpoint),
		api.RetainedMessage{Status: 3, Message: plain},
		convert.Dialog([]broker.DialogSide{
			{Endpoint: endpoint, QueueStatus: broker.QueueActive, Transit: []broker.Message{{MessageSeq: 2, Status: broker.StatusInTransit}}, TransmitStatus: "off", NextTry: at},
			{Endpoint: endpoint, QueueStatus: broker.QueueOff, ParkedBy: []int64{1}, Messages: []broker.Message{{
				SequenceNumber: 7, DeliveryCount: 5, PoisonCount: 5, LastError: "Trap: unreachable", EnqueuedAt: at,
				Properties: map[string]string{"traceparent": "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"},
			}}},
		}),
	}
}

// examplesOfActions are what commands print that did something.
func examplesOfActions(at time.Time) []any {
	return []any{
		api.Event{Event: broker.Event{ID: "1-0", Type: "queue_disabled", Queue: "inventory", Time: at, Fields: map[string]any{"rollbacks": int64(5), "type": "x", "message_id": "id-7", "sequence_numbers": []int64{7, 8}}}},
		api.Receipt{SequenceNumber: 8, MessageID: "id-8"},
		api.Receipt{SequenceNumber: 8, MessageID: "id-8", Count: 2, Last: 9},
		api.Resubmitted{SequenceNumber: 8, MessageID: "id-8", DeadLetter: 7},
		api.Resubmitted{DeadLetter: 7, Error: &api.Error{Code: "MessageNotFound", Number: 0, Message: "MessageNotFound: …", Exit: 4}},
		api.Settled{LockToken: "token", Outcome: "renewed", LockedUntil: api.Time(at)},
		api.Change{Action: "create", Kind: "queue", Name: "inventory", Detail: "d"},
		convert.Definition(broker.Service{Name: "//shop/Inventory", Queue: "inventory", Contracts: []string{"//shop/Stock"}}),
		convert.Schedule(&broker.ScheduleInfo{Schedule: broker.Schedule{Name: "nightly", Cron: "0 2 * * *", Zone: "UTC", To: "//shop/Inventory", Type: "t"}, Queue: "inventory", Last: at, Next: at, Runs: []time.Time{at}}),
		api.DefinitionRemoved{Kind: "schedule", Name: "nightly", Status: "deleted"},
		api.Purged{Queue: "inventory", Path: "inventory/$DeadLetterQueue", Purged: 3},
		api.MessageRemoved{Path: "inventory", SequenceNumber: 7, Outcome: "dead_lettered"},
		api.TraceStep{
			Depth: 1, Step: "attempt", Time: api.Time(at), Queue: "inventory", ID: "id-7", Number: 7, Delivery: 2, Outcome: "rolled_back", Status: "ready",
			Text: "Trap: unreachable", Plugin: "p", TraceID: "4bf92f3577b34da6a3ce929d0e0e4736", Command: "parley message show inventory 7",
		},
		api.Session{Session: "customer-7", Ready: 1, Locked: 2, Retrying: 3, Deferred: 4, Oldest: api.Time(at), StateKeys: 5},
		api.SessionState{Key: "step", Value: new(string), ValueBase64: nil},
		api.SessionStateChanged{Queue: "inventory", Session: "customer-7", Outcome: "set"},
		api.QueueStatus{Name: "inventory", Status: "active"},
		api.AuditDifference{Queue: "inventory", Rule: "rule", Want: "1", Got: "2", Outcome: "wrong"},
		convert.AuditSummary(broker.AuditReport{Queues: 3, Messages: 304, Conversations: 2, Unsettled: []string{"web"}}),
		api.DialogEnded{ConversationHandle: "handle", Ended: true},
	}
}

// examplesOfHosts are what is told of servers, hosts and plugins.
func examplesOfHosts(at time.Time) []any {
	rate := -1.5
	return []any{
		api.Finding{Check: "eviction", Level: "ok", Value: "noeviction", Advice: ""},
		api.QueueMonitor{Time: api.Time(at), Name: "inventory", Status: "active", Readers: 4, Counts: api.Counts{Ready: 1}, PerSecond: &rate, Activation: convert.Activation([]api.HostMonitor{
			convert.HostMonitor("one:1", &model.MonitorReport{Queue: "inventory", Plugin: "p", State: "NOTIFIED", MaxReaders: 4, Readers: 1, LastActivated: at}),
			convert.HostMonitor("two:2", &model.MonitorReport{
				Queue: "inventory", Plugin: "p", State: "RECEIVES_OCCURRING", Off: true, Paused: true, MaxReaders: 4, Readers: 2, Slots: 3, Running: 3,
				Waiting: 9, ReadersStarted: 5, ReadersStopped: 3, LimitReached: 1, Errors: 2, LeaseLosses: 1, Units: 10, Committed: 4, RolledBack: 3,
				DeadLettered: 2, Lost: 1, LastError: "x", LastActivated: at, LastEmpty: at, Digest: "00", Refused: "01", Refusal: "it does not start",
			}),
		})},
		plugincmd.NewPluginJSON{Plugin: "orders", Language: "go", Folder: "orders", Files: []string{"README.md"}},
		plugincmd.SDKJSON{Folder: "orders", Language: "c", Files: []string{"parley.h"}},
		plugincmd.BuiltJSON{Module: "p.wasm", SHA256: "00", Bytes: 8},
		plugincmd.PulledJSON{Reference: "oci://localhost:5000/p:1@sha256:00", Module: "p.wasm", SHA256: "00", Bytes: 8, Signatures: 1},
		plugincmd.SignedJSON{Module: "p.wasm", SHA256: "00", Key: "anna.key"},
		plugincmd.SigningKeysJSON{Keys: []string{"whsec_AA=="}},
		hostcmd.DevJSON{Step: "attempt", Time: api.Time(at), Redis: "", Plugin: "p", SHA256: "00", Queue: "inventory", Number: 7, ID: "id-7", Delivery: 2, Outcome: "committed", Text: "", Staged: []string{"sent to billing"}, Logs: []string{"hello"}},
		api.Deployed{Plugin: "p", SHA256: "01", Before: "00", Status: "deployed", Hosts: []api.HostVersion{{Host: "one:1", SHA256: "00", Refused: "01", Refusal: "it does not start"}}, Added: []string{"queue:a"}, Dropped: []string{}, Module: "p.wasm"},
		api.Principal{Name: "ci", Role: api.RoleDeploy, Scopes: []string{}, Plugins: []string{"p"}},
		convert.PluginVersion(&model.Deployment{Plugin: "p", Digest: "01"}, &model.DeployedVersion{Digest: "01", Bytes: 8, From: "p.wasm", Before: "00", Time: at, Client: "anna@web1"}),
		api.Plugin{Plugin: "p", SHA256: "01", Deployed: api.Time(at), Client: "anna@web1", Versions: 2, Hosts: []api.HostVersion{}, Trial: convert.Trial(&model.Deployment{
			Plugin: "p", Digest: "01", Canary: model.Canary{Digest: "02", Share: 0.1},
		}, &model.Trial{Canary: model.Tally{Units: 40, Failed: 2}, Current: model.Tally{Units: 360}})},
		convert.Trial(&model.Deployment{Plugin: "p", Digest: "01", Shadow: "02"}, &model.Trial{
			Compared: 9, Different: 3, LeftOut: 1, Differences: map[string]model.FieldDifference{"effects[0].body.total": {Count: 3, Queue: "inventory", SequenceNumber: 17}},
		}),
		exampleInspect(guest.Info{
			Digest: "00", Size: 8, Memory: meter.Memory{Min: 1, Max: 2}, Imports: []meter.Import{{Module: "parley_v1", Name: "log", Kind: meter.Func}},
			Exports: []meter.Export{{Name: "memory", Kind: meter.Mem}}, Limits: guest.DefaultLimits, Needs: []guest.Capability{guest.QueuePeek},
		}),
	}
}

func exampleInspect(i guest.Info) plugincmd.InspectJSON {
	j := plugincmd.NewInspectJSON(&i)
	j.Manifest = &manifest.Manifest{Name: "p", ABI: 1, Capabilities: []string{"state"}}
	return j
}

// TestFieldNames keeps what scripts read: a name, a place or a form that changes shows as a difference here.
func TestFieldNames(t *testing.T) {
	var got bytes.Buffer
	for _, v := range examples() {
		if err := term.WriteJSON(&got, v); err != nil {
			t.Fatal(err)
		}
	}
	const file = "testdata/fields.golden"
	if *update {
		if err := os.WriteFile(file, got.Bytes(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(strings.Split(string(want), "\n"), strings.Split(got.String(), "\n")); diff != "" {
		t.Errorf("fields changed (-want +got):\n%s", diff)
	}
	for line := range strings.Lines(got.String()) {
		if !json.Valid([]byte(line)) {
			t.Errorf("not JSON: %s", line)
		}
	}
}

func TestActingLimit(t *testing.T) {
	t.Parallel()
	q := broker.DefaultQueue("q", true)
	if got, want := convert.FirstFailureLimit(&q), (api.FailureLimit{Rule: "poison_message_handling", At: 5}); got != want {
		t.Errorf("service queue: got %v, want %v", got, want)
	}
	q.MaxDelivery = 5
	if got, want := convert.FirstFailureLimit(&q), (api.FailureLimit{Rule: "max_delivery_count", At: 5}); got != want {
		t.Errorf("a tie: got %v, want %v", got, want)
	}
	q = broker.DefaultQueue("q", false)
	if got, want := convert.FirstFailureLimit(&q), (api.FailureLimit{Rule: "max_delivery_count", At: 10}); got != want {
		t.Errorf("plain queue: got %v, want %v", got, want)
	}
}

package filter

import (
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// TestOf: a rule sees what a message has, each with its type, and nothing of what the system keeps among the properties (RU-15).
func TestOf(t *testing.T) {
	at := time.Date(2026, 12, 1, 8, 0, 0, 0, time.UTC)
	m := &broker.Message{
		SequenceNumber: 7, MessageID: "m", SessionID: "s", Status: broker.StatusScheduled, ScheduledAt: at.Add(time.Hour), EnqueuedAt: at, ExpiresAt: at.Add(time.Minute),
		DeliveryCount: 2, Body: []byte("12345"),
		Properties:         map[string]string{"n": "9", "text": "9", "raw": "\xff", "parley.schedule": "x", "traceparent": "00-…"},
		PropertyTypes:      map[string]broker.PropertyType{"n": broker.PropertyInteger},
		StandardProperties: broker.StandardProperties{Subject: "order", ContentType: "text/plain"},
		Dead:               &broker.DeadLetter{Reason: "NoPrice", Source: "hooks", Description: "it has none", LastError: "Trap: timeout at 7"},
	}
	seen := Of(m)
	for text, want := range map[string]Verdict{
		"n = 9": True, "text = '9'": True, "EXISTS(raw)": True, "EXISTS([parley.schedule])": False, "EXISTS(traceparent)": False,
		"sys.Label = 'order' AND sys.ContentType = 'text/plain' AND sys.MessageId = 'm' AND sys.SessionId = 's'": True,
		"sys.To IS NULL": True, "sys.SequenceNumber = 7 AND sys.DeliveryCount = 2": True, "sys.State = 'Scheduled'": True,
		"sys.ScheduledEnqueueTimeUtc > sys.ExpiresAtUtc AND sys.ExpiresAtUtc > sys.EnqueuedTimeUtc": True, "sys.TimeToLive = @minute": True,
		"DeadLetterLastError LIKE '%timeout%'": True, "DeadLetterReason = 'NoPrice' AND sys.DeadLetterSource = 'hooks' AND DeadLetterErrorDescription LIKE '%none'": True,
	} {
		f, err := CompileSQL(text, map[string]Value{"minute": Duration(time.Minute)})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := f.Evaluate(seen); got != want || err != nil {
			t.Errorf("%s is %v, %v; want %v\n%s", text, got, err, want, f.Explain(seen))
		}
	}
	if got := Of(&broker.Message{}).System(State); got != String("Active") {
		t.Errorf("an empty message is %v", got)
	}
}

func TestRulesSeeTheHistoryOfADeadLetterAlsoWhenItWasForwarded(t *testing.T) {
	dead := &broker.Message{SequenceNumber: 9, Properties: map[string]string{model.PropertyEnqueuedNumber: "3"}, Dead: &broker.DeadLetter{
		Source: "hooks", Attempts: []broker.Attempt{{Host: "web1", Digest: "old", TraceID: "t1"}, {Digest: "new", TraceID: "t2"}, {}},
	}}
	attempts, _ := model.DeadLetterProperty(dead, model.PropertyAttempts)
	out := &broker.Outgoing{Properties: map[string]string{
		model.PropertyEnqueuedNumber: "3", model.PropertyDeadLetterSource: "hooks", model.PropertyAttempts: attempts,
	}}
	f, err := CompileSQL(`sys.EnqueuedSequenceNumber = 3 AND sys.DeadLetterSource = 'hooks' AND DeadLetterAttempts LIKE '%"host":"web1"%'`+
		` AND DeadLetterPluginDigest = 'new' AND DeadLetterTraceId = 't2'`, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, seen := range []*Message{Of(dead), Sent(out, time.Now())} {
		if got, err := f.Evaluate(seen); got != True {
			t.Errorf("it is %v, %v\n%s", got, err, f.Explain(seen))
		}
	}
	if c, err := Sent(out, time.Now()).Changed(out); err != nil || len(c.Properties) != len(out.Properties) {
		t.Errorf("a copy has the properties %v, %v", c.Properties, err)
	}
}

package filter_test

import (
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model/filter"
)

func TestDialects(t *testing.T) {
	out := broker.Outgoing{Properties: map[string]string{"city": "Oslo"}}
	for condition, want := range map[string][2]string{ // in Parley's dialect, and in Azure's
		"city = 7":                               {"error", "error"},
		"city <> 7":                              {"error", "error"},
		"city IN (7, 'Oslo')":                    {"true", "error"},
		"city IN ('Oslo', 7)":                    {"true", "true"},
		"city < 'Rome'":                          {"true", "error"},
		"7 = 7.0":                                {"true", "true"},
		"city + 7 = 'Oslo7'":                     {"error", "true"},
		"city <> NULL":                           {"unknown", "true"},
		"NULL = NULL":                            {"unknown", "true"},
		"city NOT IN ('Rome', NULL)":             {"unknown", "true"},
		"sys.To <> 'x'":                          {"unknown", "true"},
		"sys.To NOT IN ('x')":                    {"unknown", "true"},
		"sys.To NOT LIKE 'x%'":                   {"unknown", "true"},
		"absent <> 'x'":                          {"unknown", "unknown"},
		"absent < 'x'":                           {"unknown", "unknown"},
		"sys.DeliveryCount = 1":                  {"false", "true"},
		"sys.SequenceNumber = 42":                {"unknown", "true"},
		"sys.EnqueuedSequenceNumber = 42":        {"unknown", "true"},
		"sys.ExpiresAtUtc > sys.EnqueuedTimeUtc": {"unknown", "true"},
		"sys.ScheduledEnqueueTimeUtc IS NULL":    {"true", "false"},
	} {
		f, err := filter.CompileSQL(condition, nil)
		if err != nil {
			t.Fatal(err)
		}
		m := filter.Sent(&out, noon)
		var got [2]string
		for i := range got {
			verdict, err := f.Evaluate(m)
			if got[i] = verdict.String(); err != nil {
				got[i] = "error"
			}
			m.UseAzureDialect(42)
		}
		if got != want {
			t.Errorf("%s: got %v, want %v", condition, got, want)
		}
	}
}

func TestActionsTakeEffect(t *testing.T) {
	type result struct {
		ttl     time.Duration
		subject string
	}
	for action, want := range map[string]result{
		"SET sys.TimeToLive = '00:05:00'":     {ttl: 5 * time.Minute},
		"SET sys.TimeToLive = '2.01:00:00.5'": {ttl: 49*time.Hour + 500*time.Millisecond},
		"SET sys.TimeToLive = '1:30'":         {ttl: 90 * time.Minute},
		"SET sys.TimeToLive = '5m'":           {ttl: 5 * time.Minute},
		"SET sys.Label = 'order ' + 7":        {subject: "order 7"},
		"SET sys.Label = 1.5 + ' kg'":         {subject: "1.5 kg"},
	} {
		for _, azure := range []bool{false, true} {
			m := filter.Sent(&broker.Outgoing{}, noon)
			if azure {
				m.UseAzureDialect(1)
			}
			a, err := filter.CompileAction(action, nil)
			if err == nil {
				m, err = a.Apply(m)
			}
			if err != nil {
				t.Fatalf("%s: %v", action, err)
			}
			if out, err := m.Changed(&broker.Outgoing{}); err != nil || (result{out.TTL, out.Subject}) != want {
				t.Errorf("%s: got %v and %q, %v; want %+v", action, out.TTL, out.Subject, err, want)
			}
		}
	}
}

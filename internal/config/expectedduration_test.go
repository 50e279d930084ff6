package config_test

import (
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/config"
	"parley/internal/model/convert"
)

func TestExpectedDurationIsKeptOrRejected(t *testing.T) {
	f, err := config.Parse("f.yaml", []byte("queues: [{name: q, expected_duration: 2h}]"))
	if err != nil {
		t.Fatal(err)
	}
	d, err := f.Definitions(nil)
	if err != nil {
		t.Fatal(err)
	}
	planned, shown := broker.Stated(d.Queues[0]), convert.Queue(&broker.QueueInfo{QueueSettings: d.Queues[0]}).ExpectedDuration
	if planned != "expected_duration 2h" || shown != "2h0m0s" {
		t.Errorf("the plan has %q, and the JSON %q", planned, shown)
	}
	_, err = config.Parse("f.yaml", []byte("queues: [{name: q, expected_duration: 14m}]"))
	if err == nil || !strings.Contains(err.Error(), "expected_duration is 15m or more") {
		t.Errorf("14m: got %v", err)
	}
}

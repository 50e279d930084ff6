package queuecmd

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
)

func TestQueueShowHasFlowControl(t *testing.T) {
	rate := broker.Rate{Count: 50, Per: time.Second}
	q := broker.QueueInfo{QueueSettings: broker.DefaultQueue("jobs", false), FairKeys: 12}
	q.RateLimit, q.Compression = broker.RateLimit{Rate: rate, Burst: 10}, model.CompressionZstd
	q.Fairness = broker.Fairness{Key: "tenant", MaxConcurrency: 5, Rate: rate, Burst: 2}
	q.LargestKeys = []broker.KeyBacklog{{Key: "a\nb", Waiting: 7, InFlight: 3}, {Waiting: 1}}
	text := fmt.Sprintln(queueDetail(&q, &api.QueueState{})...)
	want := `compression zstd rate limit 50/s, burst 10 fairness by tenant; 5 in flight per key; 50/s per key, burst 2 keys with a backlog 12 ` +
		`  7 waiting "a\nb", 3 in flight   1 waiting messages without tenant, 0 in flight`
	if !strings.Contains(text, want) {
		t.Errorf("got %s\nwant %s", text, want)
	}
	object, err := json.Marshal(convert.Queue(&q))
	want = `"rate_limit":{"rate":"50/s","burst":10},"fairness":{"key":"tenant","max_concurrency":5,"rate":"50/s","burst":2},"fair_keys":12,` +
		`"largest_keys":[{"key":"a\nb","waiting":7,"in_flight":3},{"key":"","waiting":1,"in_flight":0}],"compression":"zstd"`
	if err != nil || !strings.Contains(string(object), want) {
		t.Errorf("got %s, %v\nwant %s", object, err, want)
	}
}

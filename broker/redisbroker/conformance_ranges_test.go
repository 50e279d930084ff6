package redisbroker

import (
	"context"
	"hash/crc32"
	"os"
	"regexp"
	"sync/atomic"
	"testing"

	"parley/broker/brokertest"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/testkit/redistest"
)

// wantedFormat is the storage format that PARLEY_TEST_FORMAT asks the conformance suite to run on: first, latest, or none in particular.
// The value other asks for the format that is not its default.
func wantedFormat(t testing.TB) string {
	format := os.Getenv("PARLEY_TEST_FORMAT")
	if format == "other" {
		return "latest"
	}
	if format != "" && format != "first" && format != "latest" {
		t.Fatalf("PARLEY_TEST_FORMAT is %q: set it to first, latest or other", format)
	}
	return format
}

// alternating gives about half of the tests to each, and a test always to the same.
func alternating(opens ...brokertest.New) brokertest.New {
	return func(t testing.TB) brokertest.Harness {
		return opens[crc32.ChecksumIEEE([]byte(t.Name()))%uint32(len(opens))](t)
	}
}

// upgraded raises each namespace that open makes to the latest format. When t ends, it adds the ranges that the servers delivered.
func upgraded(t testing.TB, ranges *atomic.Int64, open brokertest.New, servers ...*redistest.Server) brokertest.New {
	t.Cleanup(func() { ranges.Add(cursorMoves(t, servers...)) })
	return func(t testing.TB) brokertest.Harness {
		h := open(t)
		b, ok := h.Broker.(*Broker)
		if !ok {
			b = h.Broker.(eager).Broker
		}
		upgrade(t, b)
		return h
	}
}

// upgrade leaves no event, because tests count those of a new namespace.
func upgrade(t testing.TB, b *Broker) {
	t.Helper()
	_, err := b.UpgradeFormat(t.Context(), false)
	if err == nil {
		err = b.conn.Redis().Unlink(t.Context(), b.conn.Keys().Key("events")).Err()
	}
	if err != nil {
		t.Fatalf("upgrade the format: %v", err)
	}
}

var setIDCalls = regexp.MustCompile(`cmdstat_xgroup\|setid:calls=(\d+)`)

// cursorMoves counts the ranges that servers have delivered since they started. Each is one XGROUP SETID, which otherwise only the
// removal of a foreign entry calls.
func cursorMoves(t testing.TB, servers ...*redistest.Server) (n int64) {
	for _, s := range servers {
		if m := setIDCalls.FindStringSubmatch(s.Client(t).Info(context.Background(), "commandstats").Val()); m != nil {
			n += record.Int(m[1])
		}
	}
	return n
}

// wantRanges returns a counter, and fails t if all of its subtests together delivered too few ranges to say anything about them.
func wantRanges(t *testing.T) *atomic.Int64 {
	var ranges atomic.Int64
	t.Cleanup(func() { // after all that runs in parallel
		t.Logf("%d ranges were delivered", ranges.Load())
		if ranges.Load() < 10 && !t.Failed() && runsEverySubject() {
			t.Error("too few ranges were delivered")
		}
	})
	return &ranges
}

package client

import (
	"testing"

	"parley/broker"
)

func TestAFilteredScanReadsFullBatches(t *testing.T) {
	calls := 0
	err := scan(1, 1, func(from int64, n int, visit func(*broker.Message) bool) error {
		for calls++; n > 0 && visit(&broker.Message{SequenceNumber: from}); n-- {
			from++
		}
		return nil
	}, func(m *broker.Message) bool { return m.SequenceNumber != 2000 })
	if err != nil || calls != 21 {
		t.Errorf("%d calls to find one message among 2,000, %v", calls, err)
	}
}

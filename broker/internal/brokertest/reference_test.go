package brokertest

import (
	"testing"
	"time"
)

func TestDecideFailure(t *testing.T) {
	for _, c := range []struct {
		what                  string
		deliveries, rollbacks int
		expired               bool
		maxDelivery, limit    int
		want                  AfterFailure
	}{
		{"the fourth rollback of five", 4, 4, false, 10, 5, FailureRetries},
		{"the fifth rollback turns the queue off", 5, 5, false, 10, 5, FailureTrips},
		{"the ninth delivery of ten, poison handling off", 9, 9, false, 10, 0, FailureRetries},
		{"the tenth delivery dead-letters", 10, 10, false, 10, 0, FailureBuries},
		{"on a tie the dead letter wins", 5, 5, false, 5, 5, FailureBuries},
		{"an expired message goes first", 5, 5, true, 5, 5, FailureExpires},
		{"a limit of one acts at once", 1, 1, false, 1, 0, FailureBuries},
		{"no limits, no end", 1000, 1000, false, 0, 0, FailureRetries},
		{"counts above the limit act as well", 12, 12, false, 10, 0, FailureBuries},
		{"the two counts are apart: only deliveries reach theirs", 10, 1, false, 10, 5, FailureBuries},
		{"the two counts are apart: only rollbacks reach theirs", 1, 5, false, 10, 5, FailureTrips},
	} {
		got := DecideFailure(c.deliveries, c.rollbacks, c.expired, false, c.maxDelivery, c.limit)
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.what, got, c.want)
		}
		want := FailureRetries // one of several is carried to no limit; what has expired has expired
		if c.expired {
			want = FailureExpires
		}
		if got := DecideFailure(c.deliveries, c.rollbacks, c.expired, true, c.maxDelivery, c.limit); got != want {
			t.Errorf("%s, in a unit of several: got %q, want %q", c.what, got, want)
		}
	}
}

func TestTransmitBackoff(t *testing.T) {
	want := []time.Duration{4, 4, 8, 16, 32, 64, 64, 64}
	for n, w := range want {
		if got := TransmitBackoff(n); got != w*time.Second {
			t.Errorf("after %d refusals: got %v, want %v", n, got, w*time.Second)
		}
	}
}

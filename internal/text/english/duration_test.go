package english

import (
	"testing"
	"time"
)

func TestADurationIsRoundedToTheNearestUnit(t *testing.T) {
	t.Parallel()
	for d, want := range map[time.Duration]string{
		72*time.Hour - 6*time.Minute: "3 days", 50 * time.Hour: "2 days", 3*time.Hour - time.Second: "3 h", 5*time.Minute - time.Second: "5 min", time.Minute: "60 s",
	} {
		if got := Duration(d); got != want {
			t.Errorf("%v is %q, want %q", d, got, want)
		}
	}
}

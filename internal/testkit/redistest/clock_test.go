package redistest

import (
	"testing"
	"time"
)

func TestSetClockMovesTheServersClockAlone(t *testing.T) {
	t.Parallel()
	s := Start(t, Clocked())
	c := s.Client(t)
	for _, d := range []time.Duration{0, -300 * time.Second, 90 * time.Second, -2 * time.Hour, 0} {
		s.SetClock(t, d)
		earliest := time.Now().Add(d - time.Second)
		now, err := c.Time(t.Context()).Result()
		if err != nil {
			t.Fatal(err)
		}
		script, err := c.Eval(t.Context(), "return redis.call('TIME')[1]", nil).Int64()
		latest := time.Now().Add(d + time.Second)
		if now.Before(earliest) || now.After(latest) {
			t.Errorf("set to %v: the server says %v, want %v to %v", d, now, earliest, latest)
		}
		if err != nil || script < now.Unix() || script > latest.Unix() {
			t.Errorf("set to %v: a script saw %d, a command %d (%v)", d, script, now.Unix(), err)
		}
	}
}

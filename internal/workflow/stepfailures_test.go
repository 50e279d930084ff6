package workflow

import (
	"testing"
	"time"
)

func TestARequestedDelayIsCappedAtADay(t *testing.T) {
	const day = 24 * time.Hour
	round := &taskRound{delivery: delivery{engine: new(Engine)}}
	for asked, want := range map[time.Duration]time.Duration{time.Hour: time.Hour, day: day, day + time.Millisecond: day} {
		if got := round.delay(&TaskFailure{Delay: new(asked.Milliseconds())}); got != want {
			t.Errorf("a delay of %v became %v, want %v", asked, got, want)
		}
	}
}

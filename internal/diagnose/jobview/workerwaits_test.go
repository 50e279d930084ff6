package jobview

import (
	"maps"
	"testing"
	"time"

	"parley/api"
)

func TestWorkerWaitsAreTheGapsInWhichNothingWasAwaited(t *testing.T) {
	t.Parallel()
	at := func(ms int64) api.Time { return api.Time(time.UnixMilli(1e12 + ms)) }
	job := api.Job{CreatedTime: at(0), Steps: []api.JobStep{
		{Kind: "send", StartedTime: at(3000), FinishedTime: at(3000)},
		{Kind: "receive", StartedTime: at(3000), FinishedTime: at(3038)},
		{Kind: "sleep", StartedTime: at(7230), FinishedTime: at(60_000)},
		{Kind: "step", StartedTime: at(60_010), FinishedTime: at(60_020)},
		{Kind: "signal", StartedTime: at(60_020)},
		{Kind: "step", StartedTime: at(90_000)},
	}}
	if got, want := WorkerWaits(&job), (map[int]time.Time{0: at(0).Time(), 2: at(3038).Time()}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

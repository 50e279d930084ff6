package guest

import (
	"slices"
	"testing"

	"parley/broker"
	"parley/sdk/abi"
)

func job(body string) broker.Message {
	m := plain(body)
	m.JobUID = "uid"
	return m
}

func TestAJobStagesItsResultAndReportsProgress(t *testing.T) {
	inv := invocation(job("x"))
	var reported [][]byte
	inv.Progress = func(progress []byte) { reported = append(reported, progress) }
	p := newProxy(t, Options{}, inv)
	p.put(0, "42")
	got := []int64{p.call("job_progress", 0, 2), p.call("job_progress", 0, broker.MaxJobProgress+1), p.call("job_result", 0, 1), p.call("job_result", 0, 2)}
	if want := []int64{0, int64(abi.ErrTooLarge), 0, 0}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	p.wipe() // both values must be copies
	if len(reported) != 1 || string(reported[0]) != "42" {
		t.Errorf("progress: %q", reported)
	}
	wantEffects(t, p.in.effects, []broker.Effect{{Kind: broker.EffectJobResult, Queue: inv.Queue, Value: []byte("42")}})
}

func TestTheOutputOfACommandIsTheResultOfItsJob(t *testing.T) {
	inv := invocation(job("hello"))
	r := loadCommand(t, Options{}).Run(t.Context(), inv)
	wantCommit(t, r)
	wantEffects(t, r.Settlement.Effects, []broker.Effect{{Kind: broker.EffectJobResult, Queue: inv.Queue, Value: []byte("HELLO")}})
}

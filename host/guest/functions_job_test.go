package guest

import (
	"slices"
	"testing"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/tier"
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
	got := []int64{p.call("job_progress", 0, 2), p.call("job_progress", 0, model.MaxJobProgress+1), p.call("job_result", 0, 1), p.call("job_result", 0, 2)}
	if want := []int64{0, int64(abi.ErrTooLarge), 0, 0}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	p.wipe() // both values must be copies
	if len(reported) != 1 || string(reported[0]) != "42" {
		t.Errorf("progress: %q", reported)
	}
	wantEffects(t, p.in.effects, []model.Effect{{Kind: model.EffectJobResult, Queue: inv.Queue, Value: []byte("42")}})
}

func TestTheOutputOfACommandIsTheResultOfItsJob(t *testing.T) {
	tier.Slow(t)
	inv := invocation(job("hello"))
	r := loadCommand(t, Options{}).Run(t.Context(), inv)
	wantCommit(t, r)
	wantEffects(t, r.Settlement.Effects, []model.Effect{{Kind: model.EffectJobResult, Queue: inv.Queue, Value: []byte("HELLO")}})
}

func TestOnlyItsOwnGrantLetsAPluginSignalOrCancel(t *testing.T) {
	for name, c := range map[string]struct {
		grants []Capability
		want   abi.Errno
	}{
		"no list":         {nil, abi.ErrDenied},
		"released grants": {slices.Concat(Freedoms(), Capabilities()), abi.ErrDenied},
		"another queue":   {[]Capability{"signal:other"}, abi.ErrDenied},
		"granted":         {[]Capability{"signal:orders"}, 0},
	} {
		p := newProxy(t, Options{Capabilities: c.grants}, invocation(plain("x")))
		p.put(0, "orderso1paid42")
		signal, cancel := p.call("job_signal", 0, 6, 6, 2, 8, 4, 12, 2), p.call("job_cancel", 0, 6, 6, 2)
		if signal != int64(c.want) || cancel != int64(c.want) || p.in.lacks(ToQueue, "any") {
			t.Errorf("%s: got %d and %d, want %d and the freedom to send", name, signal, cancel, c.want)
		}
		if p.wipe(); c.want == 0 {
			wantEffects(t, p.in.effects, []model.Effect{
				{Kind: model.EffectSignal, Queue: "orders", Text: "paid", Message: broker.Outgoing{MessageID: "o1", Body: []byte("42")}},
				{Kind: model.EffectCancelJob, Queue: "orders", Message: broker.Outgoing{MessageID: "o1"}},
			})
		}
	}
}

func TestASecretThatIsSplitAcrossChunksOfOutputIsRedacted(t *testing.T) {
	inv := invocation(job("x"))
	var output string
	inv.Output = func(chunk []byte) { output += string(chunk) }
	p := newProxy(t, Options{Secrets: NewSecrets(map[string]string{"KEY": "sk-12345678"})}, inv)
	const text = "use sk-12345678 to ask"
	p.put(0, text)
	for at := range uint64(len(text)) {
		p.call("job_output", at, 1)
	}
	if p.in.settle(new(host.Result), abi.Commit); output != "use *** to ask" {
		t.Errorf("the output is %q", output)
	}
}

func TestThePriorityPropertyBecomesThePriorityOfASend(t *testing.T) {
	p := newProxy(t, Options{Capabilities: Capabilities()}, dialogInvocation())
	p.put(0, "queue")
	for priority, accepted := range map[string]bool{"9": true, "0": false, "high": false} {
		list := abi.AppendProperty(abi.AppendProperty(nil, "k", "v"), abi.PriorityProperty, priority)
		p.put(200, string(list))
		if code := p.call("queue_send", 0, 5, 0, 0, 0, 0, 0, 0, 200, uint64(len(list)), 0, 0, 0, 0); (code == 0) != accepted {
			t.Fatalf("priority %q: queue_send returned %d", priority, code)
		}
	}
	if sent := p.in.effects[0].Message; len(p.in.effects) != 1 || sent.Priority != 9 || len(sent.Properties) != 1 {
		t.Errorf("staged %+v, want one send with priority 9 and only the property k", p.in.effects)
	}
}

func TestAnEscapedSecretIsRedactedFromProgress(t *testing.T) {
	inv := invocation(job("x"))
	var progress string
	inv.Progress = func(value []byte) { progress = string(value) }
	p := newProxy(t, Options{Secrets: NewSecrets(map[string]string{"KEY": "Tr@in!2030x"})}, inv)
	const text = `{"url":"/?key=Tr%40in!2030x"}`
	p.put(0, text)
	p.call("job_progress", 0, uint64(len(text)))
	if progress != `{"url":"/?key=***"}` {
		t.Errorf("the progress is %s", progress)
	}
}

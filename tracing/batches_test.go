package tracing

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

func nthSender(n int, isSampled bool) string {
	return fmt.Sprintf("00-%s-00000000000000aa-%s", hashed(fmt.Append(nil, n)).trace, map[bool]string{false: "00", true: "01"}[isSampled])
}

// sending is a commit with a send for each of properties.
func sending(properties ...map[string]string) (res host.Result) {
	for _, p := range properties {
		res.Settlement.Effects = append(res.Settlement.Effects, model.Effect{Kind: model.EffectSendTo, Queue: "out", Message: broker.Outgoing{Properties: p}})
	}
	return res
}

// exportedBehind runs batches of 100 messages, and counts the exported attempts at what they send.
func (b *bundle) exportedBehind(batches int, sender func(n int) string, handle func([]broker.Message) host.Result) (exported int) {
	for first := 0; first < 100*batches; first += 100 {
		var batch []broker.Message
		for n := first; n < first+100; n++ {
			batch = append(batch, message(fmt.Sprint("m", n), 0, sentBy(sender(n))))
		}
		_, sent := b.deliver(batch, handle(batch), model.Committed)
		for i := range sent {
			b.deliverTo("out", []broker.Message{message(fmt.Sprint("s", first+i), 0, sent[i].Message.Properties)}, host.Result{}, model.Committed)
		}
		b.spans() // so that the queue of spans does not overflow
	}
	for _, s := range b.spans() {
		if s.Name == "process out" {
			exported++
		}
	}
	return exported
}

func TestBehindABatchTheShareOfExportedAttemptsIsThatOfItsSenders(t *testing.T) {
	everyTwentieth := func(n int) string { return nthSender(n, hashed(fmt.Append(nil, n)).span[0] < 13) }
	sendsOf := func(n int) func([]broker.Message) host.Result {
		return func([]broker.Message) host.Result { return sending(make([]map[string]string, n)...) }
	}
	passOn := func(batch []broker.Message) host.Result {
		var all []map[string]string
		for _, m := range slices.Backward(batch) {
			all = append(all, m.Properties)
		}
		return sending(all...)
	}
	for name, c := range map[string]struct {
		batches int
		sender  func(int) string
		handle  func([]broker.Message) host.Result
		want    float64
	}{
		"a send for each":      {40, everyTwentieth, sendsOf(100), 200},
		"three sends for each": {40, everyTwentieth, sendsOf(300), 600},
		"a send for each ten":  {300, everyTwentieth, sendsOf(10), 150},
		"passed on":            {40, everyTwentieth, passOn, 200},
		"one traced sender":    {120, func(n int) string { return map[int]string{7: nthSender(n, true)}[n%100] }, sendsOf(100), 120 + 594},
		"no traced sender":     {120, func(int) string { return "" }, sendsOf(100), 600},
	} {
		for sampler, b := range atRatio(t, 0.05) {
			if got := float64(b.exportedBehind(c.batches, c.sender, c.handle)); got < 0.8*c.want || got > 1.2*c.want {
				t.Errorf("%s, %s: %v attempts were exported, want about %v", name, sampler, got, c.want)
			}
		}
	}
}

func TestAContextThatABatchPassesOnIsKept(t *testing.T) {
	for sampler, b := range atRatio(t, 0.05) {
		senders := []map[string]string{sentBy(nthSender(0, true)), sentBy(nthSender(1, false))}
		batch := []broker.Message{message("a", 0, senders[0]), message("b", 0, senders[1])}
		own, sent := b.deliver(batch, sending(senders[1], senders[0], sentBy(producer)), model.Committed)
		got := func(i int) string { return sent[i].Message.Properties[broker.PropertyTraceparent] }
		if got(0) != nthSender(1, false) || got(1) != nthSender(0, true) || !strings.Contains(got(2), own[3:35]) {
			t.Errorf("%s: the sends have %s, %s and %s", sampler, got(0), got(1), got(2))
		}
	}
}

func TestAChainThroughBatchesIsBounded(t *testing.T) {
	b := setup(t, func(*PipelineOptions) {})
	properties := sentBy(producer)
	for hop := 0; strings.Contains(properties[broker.PropertyTraceparent], producer[3:35]); hop++ {
		if hop > maxWorkflowSpans {
			t.Fatal("the trace never ends")
		}
		res := sending(properties)
		res.Settlement.Effects[0].Queue = "orders"
		_, sent := b.deliver([]broker.Message{message("a", 0, properties), message("b", 0, nil)}, res, model.Committed)
		properties = sent[0].Message.Properties
	}
}

func TestEachMessageOfABatchHasALinkWithItsID(t *testing.T) {
	for name, sender := range map[string]func(int) string{
		"own senders": func(n int) string { return nthSender(n, true) },
		"one sender":  func(int) string { return producer },
		"no sender":   func(int) string { return "" },
	} {
		for sampler, b := range atRatio(t, 1) {
			var batch []broker.Message
			for n := range 100 {
				batch = append(batch, message(strconv.Itoa(n), 0, sentBy(sender(n))))
			}
			b.deliver(batch, host.Result{}, model.Committed)
			links := b.named("process orders").Links
			if len(links) != len(batch) {
				t.Fatalf("%s, %s: got %d links", name, sampler, len(links))
			}
			for n, l := range links {
				hasID := slices.Contains(l.Attributes, attr.MessageID.String(strconv.Itoa(n)))
				if !hasID || !l.SpanContext.IsValid() || sender(n) != "" && traceparent(l.SpanContext) != sender(n) {
					t.Fatalf("%s, %s: link %d is %+v", name, sampler, n, l)
				}
			}
		}
	}
}

package redisbroker

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/transmit"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// A slot of Redis that loses its last writes is played here on one server: the keys of one queue become what they were.

// lossFixture is a fixture on a real server whose queue work is off, so that what is said to it waits in transmission.
func lossFixture(t *testing.T) *fixture {
	t.Helper()
	_, fx := newHarness(t, redistest.Shared(t).URL(), nil)
	contracts := []string{broker.ContractDefault}
	applyDefinitions(t, fx.b, broker.Definitions{
		Queues:   []broker.QueueSettings{broker.DefaultQueue("work", true), broker.DefaultQueue("home", true)},
		Services: []broker.Service{{Name: "//t/Work", Queue: "work", Contracts: contracts}, {Name: "//t/Home", Queue: "home", Contracts: contracts}},
	})
	setStatus(t, fx.b, "work", broker.QueueOff)
	return fx
}

// remember returns a function that makes the keys of a queue what they are now.
func remember(t *testing.T, b *Broker, queue string) (lose func()) {
	t.Helper()
	ctx, pattern := t.Context(), b.conn.Keys().Prefix(queue)+"*"
	list := func() []string {
		keys, err := b.conn.Redis().Keys(ctx, strings.NewReplacer("{", `\{`).Replace(pattern)).Result()
		if err != nil || len(keys) == 0 {
			t.Fatalf("keys of %s: %v, %v", pattern, keys, err)
		}
		return keys
	}
	was := map[string]string{}
	for _, k := range list() {
		v, err := b.conn.Redis().Dump(ctx, k).Result()
		if err != nil {
			t.Fatal(err)
		}
		was[k] = v
	}
	return func() {
		t.Helper()
		if err := b.conn.Redis().Del(ctx, list()...).Err(); err != nil {
			t.Fatal(err)
		}
		for k, v := range was {
			if err := b.conn.Redis().Restore(ctx, k, 0, v).Err(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// arrives turns work on and moves on what waits at home, past every pause.
func (fx *fixture) arrives(t *testing.T) {
	t.Helper()
	setStatus(t, fx.b, "work", broker.QueueActive)
	for range 4 {
		fx.clock.Add(65_000)
		transmitHome(t, fx.b)
	}
	wantTransmission(t, fx.b, "//t/Work", 0)
	clean(t, fx.b)
}

// wantEvents compares the events of one kind on queue, each by the named fields.
func wantEvents(t *testing.T, b *Broker, queue, kind, fields string, want ...string) {
	t.Helper()
	x, err := b.conn.Redis().XRange(t.Context(), b.conn.Keys().Prefix(queue)+"events", "-", "+").Result()
	if err != nil {
		t.Fatal(err)
	}
	got := []string{}
	for _, e := range x {
		if e.Values["type"] != kind {
			continue
		}
		var v []string
		for f := range strings.FieldsSeq(fields) {
			v = append(v, fmt.Sprint(e.Values[f]))
		}
		got = append(got, strings.Join(v, " "))
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("events %s of %s: %q, want %q", kind, queue, got, want)
	}
}

// sendLater sends plain messages from home to work, as a handler does.
func sendLater(t *testing.T, b *Broker, ids ...string) {
	t.Helper()
	for _, id := range ids {
		e := model.Effect{Kind: model.EffectSendTo, Queue: "work", Message: broker.Outgoing{MessageID: id, Body: []byte(id)}}
		if _, err := b.dialogStore.Work(t.Context(), "home", e); err != nil {
			t.Fatal(err)
		}
	}
}

func TestWhatASourceForgotThatItSentIsSentAgain(t *testing.T) {
	fx := lossFixture(t)
	c := begin(t, fx.b)
	say(t, fx.b, c, "m0", "m1")
	lose := remember(t, fx.b, "home")
	say(t, fx.b, c, "m2")
	fx.arrives(t)
	lose()
	fx.arrives(t)
	wantReady(t, fx.b, "a conversation knows what it has", "work", "[m0 m1 m2]")
	wantEvents(t, fx.b, "home", "transmission_repeats", "target", "//t/Work")
	wantEvents(t, fx.b, "work", "sequence_repeated", "message_id", "m0", "m1")
	say(t, fx.b, c, "m2", "m3")
	fx.arrives(t)
	wantReady(t, fx.b, "it goes on", "work", "[m0 m1 m2 m3]")
}

func TestWhatASourceForgotOnlyToRemoveIsKnown(t *testing.T) {
	fx := lossFixture(t)
	c := begin(t, fx.b)
	say(t, fx.b, c, "m0", "m1")
	sendLater(t, fx.b, "p0", "p1")
	lose := remember(t, fx.b, "home")
	fx.arrives(t)
	lose()
	fx.arrives(t)
	wantReady(t, fx.b, "the last that went with it is there still", "work", "[m0 m1 p0 p1]")
	wantEvents(t, fx.b, "home", "transmission_repeats", "target")
	wantEvents(t, fx.b, "work", "sequence_repeated", "message_id")
}

func TestPlainMessagesASourceForgotThatItSentComeTwiceWithAnEvent(t *testing.T) {
	fx := lossFixture(t)
	sendLater(t, fx.b, "p0", "p1")
	lose := remember(t, fx.b, "home")
	sendLater(t, fx.b, "p2")
	fx.arrives(t)
	lose()
	fx.arrives(t)
	wantReady(t, fx.b, "plain messages have no number", "work", "[p0 p1 p2 p0 p1]")
	wantEvents(t, fx.b, "home", "transmission_repeats", "target", "queue:work")
	lose() // the new era as well
	fx.arrives(t)
	wantReady(t, fx.b, "again", "work", "[p0 p1 p2 p0 p1 p0 p1]")
	wantEvents(t, fx.b, "home", "transmission_repeats", "target", "queue:work") // the first of the two events is lost
}

func TestANumberThatASourceGivesAgainIsKnownAndNotSilent(t *testing.T) {
	fx := lossFixture(t)
	c := begin(t, fx.b)
	lose := remember(t, fx.b, "home")
	say(t, fx.b, c, "m0")
	fx.arrives(t)
	setStatus(t, fx.b, "work", broker.QueueOff)
	lose()
	say(t, fx.b, c, "other", "m1")
	fx.arrives(t)
	wantReady(t, fx.b, "the number is taken", "work", "[m0 m1]")
	wantEvents(t, fx.b, "work", "sequence_repeated", "message_id message_sequence_number", "other 0")
}

func TestMessagesThatATargetLostDoNotBlockTheirSuccessors(t *testing.T) {
	fx := lossFixture(t)
	c := begin(t, fx.b)
	say(t, fx.b, c, "m0")
	fx.arrives(t)
	lose := remember(t, fx.b, "work")
	setStatus(t, fx.b, "work", broker.QueueOff)
	say(t, fx.b, c, "m1", "m2")
	fx.arrives(t)
	lose()
	setStatus(t, fx.b, "work", broker.QueueOff)
	say(t, fx.b, c, "m3")
	setStatus(t, fx.b, "work", broker.QueueActive)
	fx.clock.Add(65_000)
	transmitHome(t, fx.b)
	wantReady(t, fx.b, "what is missing may be on its way", "work", "[m0]")
	fx.arrives(t)
	wantReady(t, fx.b, "it is lost", "work", "[m0 m3]")
	target := targetOf(t, fx.b, "m3")
	wantEvents(t, fx.b, "work", "messages_lost", "conversation_handle from to", target+" 1 2")
	if e, err := fx.b.Endpoint(t.Context(), target); err != nil || e.Waiting != 2 {
		t.Errorf("waiting at the target: %d, %v, want 2", e.Waiting, err)
	}
	endConversation(t, fx.b, target, 0)
	wantReady(t, fx.b, "ended", "work", "[]")
	clean(t, fx.b)
}

// targetOf is the conversation of a message that waits on work.
func targetOf(t *testing.T, b *Broker, id string) string {
	t.Helper()
	rows, err := b.Peek(t.Context(), "work", 0, 100)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range rows {
		if m.MessageID == id {
			return m.Conversation
		}
	}
	t.Fatalf("%s does not wait on work", id)
	return ""
}

func TestAConversationThatItsTargetLostFails(t *testing.T) {
	fx := lossFixture(t)
	c := begin(t, fx.b)
	lose := remember(t, fx.b, "work")
	say(t, fx.b, c, "m0")
	fx.arrives(t)
	lose()
	say(t, fx.b, c, "m1", "m2")
	fx.arrives(t)
	wantReady(t, fx.b, "nobody has m0", "work", "[]")
	if e, err := fx.b.Endpoint(t.Context(), c); err != nil || e.State != broker.StateError {
		t.Errorf("the initiator is in %v, %v", e.State, err)
	}
	rows, err := fx.b.Peek(t.Context(), "home", 0, 10)
	if err != nil || len(rows) != 1 || !strings.Contains(string(rows[0].Body), "<Code>-8426</Code>") {
		t.Errorf("home holds %v, %v, want one Error -8426", rows, err)
	}
}

// A transmitter that hears that a body bounces, and dies, leaves it to the next to make the Error.
func TestABounceIsNotLostWithItsTransmitter(t *testing.T) {
	onEach(t, func(t *testing.T, fx *fixture) {
		c := begin(t, fx.b)
		setStatus(t, fx.b, "work", broker.QueueOff)
		say(t, fx.b, c, "m0")
		setStatus(t, fx.b, "work", broker.QueueActive)
		e := headOfHome(t, fx.b)
		e.Fields["code"], e.Fields["text"] = "-9615", "bad"
		for range 2 { // the second is the next transmitter
			_, a, err := fx.b.transmitter.Arrive(t.Context(), fx.b.conn.Keys().Prefix("home")+"//t/Work", "work", []transmit.Transmission{*e})
			if err != nil || a[0] != "bounce" {
				t.Fatalf("arrive: %v, %v", a, err)
			}
		}
		if err := fx.b.transmitter.TransmitDone(t.Context(), fx.b.conn.Keys().Prefix("home"), "//t/Work", "bounce", "-9615", "bad", *e); err != nil {
			t.Fatal(err)
		}
		fx.advance(time.Minute)
	})
}

// A target that lost its last writes lacks something of every conversation that spoke then. One wait is enough for all of them: with one each, a
// stream stood still for minutes.
func TestTheGapsThatATargetsLossLeftWaitOnceTogether(t *testing.T) {
	fx := lossFixture(t)
	var all []string
	for range transmit.TransmitRun + 2 { // more than go at once
		all = append(all, begin(t, fx.b))
	}
	round := func(kind string) (ids []string) {
		setStatus(t, fx.b, "work", broker.QueueOff)
		for i, c := range all {
			ids = append(ids, fmt.Sprint(kind, i))
			say(t, fx.b, c, ids[i])
		}
		setStatus(t, fx.b, "work", broker.QueueActive)
		return ids
	}
	first := round("a")
	fx.arrives(t)
	lose := remember(t, fx.b, "work")
	round("b")
	fx.arrives(t)
	lose()
	third := round("c")
	transmitHome(t, fx.b)
	wantReady(t, fx.b, "what is missing may be on its way", "work", fmt.Sprint(first))
	fx.clock.Add(4_000)
	transmitHome(t, fx.b)
	wantReady(t, fx.b, "it is lost", "work", fmt.Sprint(append(first, third...)))
	clean(t, fx.b)
}

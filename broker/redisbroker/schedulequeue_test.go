package redisbroker

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

func TestAScheduleSendsItsBodyToAQueueATopicOrAService(t *testing.T) {
	t.Parallel()
	const body = "{\"a|b\": \"100%41\"}\n"
	x := newRig(t, nil)
	sub, sessions := broker.DefaultSubscription("t", "all"), rigQueue("sessions")
	sessions.RequiresSession = true
	every := func(name, service, queue string) broker.Schedule {
		return broker.Schedule{Name: name, Cron: "@every 1m", To: service, ToQueue: queue, Type: "report", Body: body}
	}
	_, err := x.b.Apply(t.Context(), broker.Definitions{
		Queues:    []broker.QueueSettings{broker.DefaultTopic("t"), sub, sessions},
		Schedules: []broker.Schedule{every("a", "", "q"), every("b", "", "t"), every("c", "to", ""), every("d", "", "sessions")},
	}, false)
	x.ok(err)
	for range 2 {
		x.after(61 * time.Second)
	}
	x.after(5 * time.Second)
	for _, path := range []string{"q", sub.Name, "to", broker.FormatTransferDeadLetterPath("sessions")} {
		runs, err := x.b.Peek(t.Context(), path, 0, 10)
		x.ok(err)
		if len(runs) != 2 || string(runs[1].Body) != body || runs[1].Type != "report" || runs[0].UID(path) == runs[1].UID(path) || (runs[1].Conversation != "") != (path == "to") {
			t.Errorf("%s has %+v", path, runs)
		}
	}
	x.audit()
	for _, bad := range []broker.Schedule{every("e", "to", "q"), every("e", "", ""), {Name: "e", Cron: "@daily", ToQueue: "q", Body: strings.Repeat("x", model.MaxScheduleBody+1)}} {
		if _, err := x.b.Apply(t.Context(), broker.Definitions{Schedules: []broker.Schedule{bad}}, false); !errors.Is(err, broker.ErrInvalid) {
			t.Errorf("%.80v: got %v", bad, err)
		}
	}
}

func TestMoreSchedulesThanOneScriptCallTakesAreAllArmed(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	var defs broker.Definitions
	for i := range 250 {
		defs.Schedules = append(defs.Schedules, broker.Schedule{Name: "s" + strconv.Itoa(i), Cron: "@every 1m", ToQueue: "q", Body: strings.Repeat("x", 8<<10)})
	}
	_, err := x.b.Apply(t.Context(), defs, false)
	x.ok(err)
	armed, err := x.b.conn.Redis().ZCard(t.Context(), x.b.conn.Keys().Prefix("q")+"sd").Result()
	if err != nil || int(armed) != len(defs.Schedules) {
		t.Errorf("%d of %d schedules are armed: %v", armed, len(defs.Schedules), err)
	}
}

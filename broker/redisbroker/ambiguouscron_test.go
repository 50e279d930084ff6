package redisbroker

import (
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/model"
)

const eventBridgeNoon = "0 12 * * ? *"

func TestAnAmbiguousSpecOfAHandlerOrOfGoDefinitionsIsRejected(t *testing.T) {
	t.Parallel()
	b, err := OpenEmbedded(t.Context(), Options{})
	must(t, err)
	defer func() { must(t, b.Close()) }()
	ofTimer := b.CheckEffect(t.Context(), &model.Unit{}, &model.Effect{Kind: model.EffectTimer, Cron: eventBridgeNoon})
	_, ofSchedule := b.Apply(t.Context(), broker.Definitions{
		Queues:    []broker.QueueSettings{rigQueue("q")},
		Schedules: []broker.Schedule{{Name: "s", Cron: eventBridgeNoon, ToQueue: "q"}},
	}, false)
	for _, err := range []error{ofTimer, ofSchedule} {
		if err == nil || !strings.Contains(err.Error(), `write "0 12 * * *"`) {
			t.Errorf("got %v", err)
		}
	}
}

func TestAStoredAmbiguousSpecKeepsItsTimes(t *testing.T) {
	t.Parallel()
	b, err := OpenEmbedded(t.Context(), Options{})
	must(t, err)
	defer func() { must(t, b.Close()) }()
	queues := []broker.QueueSettings{rigQueue("q")}
	applyDefinitions(t, b, broker.Definitions{Queues: queues})
	stored := `{"Name": "s", "Cron": "` + eventBridgeNoon + `", "ToQueue": "q"}` // as an earlier release has left it
	must(t, b.conn.Redis().HSet(t.Context(), b.conn.Keys().Key("entities"), "schedule/s", stored).Err())
	b.dir.Forget()
	applyDefinitions(t, b, broker.Definitions{Queues: queues}) // arms it
	due, err := b.conn.Redis().ZScore(t.Context(), b.conn.Keys().Prefix("q")+"sd", "s").Result()
	if minute := int64(due) / 60_000 % 60; err != nil || minute != 12 {
		t.Errorf("the next run is in minute %d of its hour (%v), want 12", minute, err)
	}
}

package redisbroker_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
)

// loseRemoval prunes defs, whose queue work has a message. After the first of its keys are deleted, the catalog alone goes back,
// as it can on a Cluster. That call then returns reply, which is Lua.
func (n sharedNamespace) loseRemoval(defs broker.Definitions, reply string) error {
	eachKey := fmt.Sprintf("for _, key in ipairs({'{%[1]s}:entities', '{%[1]s}:version'}) do ", n.name)
	b := n.open(redisbroker.Options{PatchScript: func(name, source string) string {
		switch name {
		case "define":
			return eachKey + "redis.call('COPY', key, key .. ':replica', 'REPLACE') end\n" + source
		case "drop":
			return "local function drop()\n" + source + "\nend\ndrop()\n" +
				"if KEYS[1] ~= '{" + n.name + "/work}:meta' then return 'DONE' end\n" +
				eachKey + "redis.pcall('RENAME', key .. ':replica', key) end\nreturn " + reply
		}
		return source
	}})
	n.apply(b, defs)
	_, err := b.Send(n.t.Context(), "work", broker.Outgoing{})
	n.check(err)
	rest := broker.Definitions{Origin: broker.Origin{Source: "file", Prune: true, Purge: map[string]broker.PurgePlan{}}, Queues: defs.Queues[:1]}
	for _, q := range defs.Queues[1:] {
		rest.Origin.Purge[q.Name] = broker.PurgePlan{Path: q.Name, Last: model.AnyNumber}
	}
	_, err = b.Apply(n.t.Context(), rest, false)
	return err
}

const interruptedReply = "redis.error_reply('ERR interrupted')"

func fileWith(queues ...broker.QueueSettings) broker.Definitions {
	return broker.Definitions{Origin: broker.Origin{Source: "file"}, Queues: append([]broker.QueueSettings{broker.DefaultQueue("other", false)}, queues...)}
}

func TestPartlyDeletedQueueComesBackEmpty(t *testing.T) {
	t.Parallel()
	for kind, defs := range map[string]broker.Definitions{
		"queue": fileWith(broker.DefaultQueue("work", false)),
		"topic": fileWith(broker.DefaultTopic("work"), broker.DefaultSubscription("work", "s")),
	} {
		for _, finisher := range []string{"deletion", "apply", "repair"} {
			t.Run(kind+" by "+finisher, func(t *testing.T) {
				n, ctx := newSharedNamespace(t), t.Context()
				b := n.open(redisbroker.Options{})
				if finisher == "deletion" {
					n.check(n.loseRemoval(defs, "'DONE'"))
				} else {
					n.wantInterruption(n.loseRemoval(defs, interruptedReply))
					if err := b.SetStatus(ctx, "work", broker.QueueActive); !errors.Is(err, broker.ErrUnknownEntity) || !strings.Contains(err.Error(), "partly deleted") {
						t.Errorf("enabling it gave %v", err)
					}
				}
				switch finisher {
				case "apply":
					n.apply(b, defs)
				case "repair":
					_, err := b.Repair(ctx)
					n.check(err)
				}
				_, err := b.Send(ctx, "work", broker.Outgoing{})
				n.check(err)
				q, err := b.Queue(ctx, defs.Queues[len(defs.Queues)-1].Name)
				n.check(err)
				if damaged := n.queuesWithDifferences(b); q.Counts.Total != 1 || damaged != "" {
					t.Errorf("it counts %d messages, and the audit has findings for %q", q.Counts.Total, damaged)
				}
			})
		}
	}
}

func TestPartlyDeletedQueueKeepsWhatItAcceptedAfterAnOlderReleaseEnabledIt(t *testing.T) {
	t.Parallel()
	n, ctx, defs := newSharedNamespace(t), t.Context(), fileWith(broker.DefaultQueue("work", false))
	n.wantInterruption(n.loseRemoval(defs, interruptedReply))
	older := n.open(redisbroker.Options{PatchScript: func(_, source string) string { return strings.ReplaceAll(source, "return 'DELETING'", "") }})
	n.apply(older, defs)
	n.check(older.SetStatus(ctx, "work", broker.QueueReceiveDisabled))
	_, err := older.Send(ctx, "work", broker.Outgoing{Body: []byte("later")})
	n.check(err)
	n.check(older.SetStatus(ctx, "work", broker.QueueDisabled))

	b := n.open(redisbroker.Options{})
	n.apply(b, defs)
	n.check(b.SetStatus(ctx, "work", broker.QueueActive))
	if left, err := b.Peek(ctx, "work", 0, 9); err != nil || len(left) == 0 || string(left[len(left)-1].Body) != "later" {
		t.Errorf("the queue has %v (%v)", left, err)
	}
}

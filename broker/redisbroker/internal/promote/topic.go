package promote

import (
	"context"

	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// PromoteTopic fans out a topic's due messages, if prefix belongs to the topic or one of its subscriptions.
func (pr *Promoter) PromoteTopic(ctx context.Context, prefix string) error {
	name := pr.conn.Keys().TopicOf(prefix)
	if name == "" {
		if name = pr.conn.Keys().QueueOf(prefix); record.IsSubQueue(prefix) || !pr.dir.Now().Topics.Is(name) {
			return nil
		}
	}
	key := pr.conn.Keys().Prefix(name)
	v, err := pr.conn.Redis().HMGet(ctx, key+"meta", "ready", "nextdue").Result()
	if err != nil {
		return pr.conn.Fault("look at topic "+name, err)
	}
	ready, _ := v[0].(string)
	due, _ := v[1].(string)
	if record.Int(ready) == 0 && record.Int(due) == 0 {
		return nil
	}

	if err := pr.dueAll(ctx, key, new(model.MaintenanceReport)); err != nil {
		return err
	}
	_, err = pr.topics.Waiting(ctx, name)
	return err
}

// ShareOut fans out the messages waiting at a topic, and marks it asleep so that the next one triggers a notification.
func (pr *Promoter) ShareOut(ctx context.Context, topic string) error {
	for {
		n, err := pr.topics.Waiting(ctx, topic)
		if err != nil {
			return err
		}
		v, err := pr.conn.Repeat(ctx, "sweep", pr.conn.Keys().Prefix(topic)+"meta", pr.conn.Now())
		if err != nil || v != "WORK" || n == 0 {
			return pr.conn.Fault("look at topic "+topic, err)
		}
	}
}

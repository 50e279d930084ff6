package model

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"parley/broker"
)

// TestTopicNames: what the names of topics and subscriptions may be, and how many there may be.
func TestTopicNames(t *testing.T) {
	for name, good := range map[string]bool{
		"s": true, strings.Repeat("å", MaxSubscriptionName): true, strings.Repeat("a", MaxSubscriptionName+1): false,
		"": false, "a/b": false, `a\b`: false, "a:b": false, "a?": false,
	} {
		q := broker.DefaultSubscription("t", name)
		if err := CheckQueueSettings(&q); (err == nil) != good {
			t.Errorf("subscription %q: %v", name, err)
		}
	}
	queues := []broker.QueueSettings{broker.DefaultTopic("t")}
	for i := range MaxSubscriptions {
		queues = append(queues, broker.DefaultSubscription("t", fmt.Sprint(i)))
	}
	if err := CheckTopics(queues, nil); err != nil {
		t.Error(err)
	}
	if err := CheckTopics(append(queues, broker.DefaultSubscription("t", "more")), nil); !errors.Is(err, broker.ErrInvalid) {
		t.Errorf("%d subscriptions: %v", MaxSubscriptions+1, err)
	}
}

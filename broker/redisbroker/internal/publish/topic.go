package publish

import (
	"context"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/internal/model"
	"parley/internal/model/filter"
)

// topic is a topic with its subscriptions' compiled rules. It is immutable.
type topic struct {
	name     string
	version  string
	settings broker.QueueSettings
	subs     []subscription // in the order of their names
	rest     int            // index of the catch-all subscription; -1: there is none

	azure       bool // filter_dialect is azure
	needsNumber bool // a rule may read a sequence number, which the Azure dialect sets

	bodyPaths *filter.BodyPaths // nil if no rule reads the body
}

// subscription is one of the subscriptions of a topic.
type subscription struct {
	name         string
	rules        []filter.Rule
	dropFailures bool
	sessions     bool // it requires sessions
}

// topic returns a topic from the cache, and recompiles its rules if they have changed.
func (p *Publisher) topic(ctx context.Context, name string) (*topic, error) {
	e, err := p.dir.QueueEntry(ctx, name)
	if err != nil {
		return nil, err
	}
	now := p.dir.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.known != now {
		p.known, p.fresh = now, map[string]bool{}
	}
	t := p.topics[name]
	if t != nil && p.fresh[name] {
		return t, nil
	}
	subs := now.Topics.Subscriptions(name)
	if v := catalog.RulesVersion(&e.Settings, subs); t == nil || t.version != v {
		if t, err = newTopic(&e.Settings, subs, v); err != nil {
			return nil, err
		}
		p.topics[name] = t
	}
	p.fresh[name] = true
	return t, nil
}

func newTopic(settings *broker.QueueSettings, subs []broker.QueueSettings, version string) (*topic, error) {
	t := &topic{name: settings.Name, version: version, settings: *settings, rest: -1, subs: make([]subscription, len(subs))}
	t.azure = settings.Topic != nil && settings.Topic.FilterDialect == model.DialectAzure
	var all []filter.Rule
	for i := range subs {
		_, name, _ := broker.SplitSubscription(subs[i].Name)
		s := subscription{name: name, sessions: subs[i].RequiresSession}
		if of := subs[i].Subscription; of != nil {
			s.rules, s.dropFailures = make([]filter.Rule, len(of.Rules)), of.DropFailures
			for j, r := range of.Rules {
				t.needsNumber = t.needsNumber || t.azure && strings.Contains(strings.ToLower(r.SQL+r.Action), "sequencenumber")
				var err error
				if s.rules[j], err = filter.Compile(r); err != nil { // a later Parley version applied a rule that this one cannot compile
					return nil, broker.ErrNotAvailable.With("%s, rule %q: %v; send with the version that applied it", subs[i].Ref(), r.Name, err)
				}
			}
		}
		if settings.Topic != nil && name == settings.Topic.Unrouted {
			t.rest = i
		}
		t.subs[i], all = s, append(all, s.rules...)
	}
	t.bodyPaths = filter.BodyPathsOf(all...)
	return t, nil
}

// ReadsBody reports whether Wants and Reroute need a message's body for the rules of a topic.
func (p *Publisher) ReadsBody(ctx context.Context, name string) (bool, error) {
	t, err := p.topic(ctx, name)
	return err == nil && t.bodyPaths != nil, err
}

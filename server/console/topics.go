package console

import (
	"slices"

	"parley/api"
	"parley/broker"
)

type topicRow struct {
	*queueRow
	Subscriptions int
	Waiting, Lost int64 // in all subscriptions: their backlog and their dead letters
}

type topicsPage struct {
	Topics []*topicRow
	Pager  pager
}

func showTopics(v *visit, s *snapshot) error {
	var rows []*topicRow
	byName := map[string]*topicRow{}
	for _, q := range s.queues { // a topic sorts before its subscriptions
		if !v.Sees(q.Name) {
			continue
		}
		if q.IsTopic() {
			byName[q.Name] = &topicRow{queueRow: q}
			rows = append(rows, byName[q.Name])
		}
		if topic, _, ok := broker.SplitSubscription(q.Name); ok && byName[topic] != nil {
			t := byName[topic]
			t.Subscriptions, t.Waiting, t.Lost = t.Subscriptions+1, t.Waiting+q.Backlog, t.Lost+q.Dead
		}
	}
	var p topicsPage
	p.Topics, p.Pager = paginate(v, rows)
	return v.render("topics", "topics", "Topics", p)
}

type topicPage struct {
	api.Topic
	Name      string
	Incidents []api.Incident
	Rows      []subscriptionRow
	Pager     pager
	Tested    bool
}

type subscriptionRow struct {
	*queueRow
	Short    string
	Verdicts []api.RuleVerdict

	GetsCopy, GetsDeadLetter bool
}

func showTopic(v *visit) error {
	name := v.Param("name")
	topic, err := v.admin.Topic(v.ctx, name)
	if err != nil {
		return err
	}
	s, err := v.snapshot()
	if err != nil {
		return err
	}
	p := topicPage{Topic: topic, Name: topic.Topic}
	if own := s.byName[topic.Topic]; own != nil {
		p.Incidents = own.Incidents
	}
	for _, short := range topic.Subscriptions {
		if q := s.byName[broker.FormatSubscriptionPath(topic.Topic, short)]; q != nil && v.Sees(q.Name) {
			p.Rows = append(p.Rows, subscriptionRow{queueRow: q, Short: short})
		}
	}
	p.Rows, p.Pager = paginate(v, p.Rows)
	if v.Param("test") != "" {
		err := v.testRules(p.Rows)
		if p.Tested = err == nil; err != nil {
			v.reject(err)
		}
	}
	return v.render("topic", "topics", name, p)
}

// testRules evaluates the rules of the subscriptions against the message in the URL. Nothing is sent.
func (v *visit) testRules(rows []subscriptionRow) error {
	m, err := v.outgoing()
	for i := 0; i < len(rows) && err == nil; i++ {
		rows[i].Verdicts, err = v.admin.TestRules(v.ctx, rows[i].Name, m)
		rows[i].GetsCopy = slices.ContainsFunc(rows[i].Verdicts, func(r api.RuleVerdict) bool { return r.MakesCopy })
		rows[i].GetsDeadLetter = slices.ContainsFunc(rows[i].Verdicts, func(r api.RuleVerdict) bool { return r.MakesDeadLetter })
	}
	return err
}

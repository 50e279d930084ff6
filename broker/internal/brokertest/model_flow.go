package brokertest

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// flowModel is the reference for rate limits and fair queues. Like model, it does not choose: it is told what was delivered and says whether
// that was legal.
type flowModel struct {
	limit    broker.RateLimit
	fairness broker.Fairness
	now      time.Duration
	messages []*flowMessage // stored, oldest first
	queue    flowBucket
	keys     map[string]flowBucket
	lead     map[[2]string]int // how many more units the first key has got than the second, while the second could have got one

	sent, turns int
}

type flowMessage struct {
	id, key, session string
	held, first      bool // first: of its unit, which takes one slot of its key
	notBefore        time.Duration

	// Its place within its key lies between these. Both are its number, unless its session has just had a turn.
	number, earliest, latest int
}

// flowBucket is a token bucket in whole numbers. A token is Per in milliseconds, and each millisecond refills Count.
type flowBucket struct {
	spent int64
	at    time.Duration
}

func (b flowBucket) refilled(r broker.Rate, now time.Duration) flowBucket {
	return flowBucket{max(0, b.spent-(now-b.at).Milliseconds()*int64(r.Count)), now}
}

// has reports whether n tokens are there. Without a rate they always are.
func (b flowBucket) has(n int, r broker.Rate, burst int, now time.Duration) bool {
	return r.Count == 0 || b.refilled(r, now).spent <= int64(burst-n)*r.Per.Milliseconds()
}

func (b flowBucket) less(n int, r broker.Rate, now time.Duration) flowBucket {
	b = b.refilled(r, now)
	b.spent += int64(n) * r.Per.Milliseconds()
	return b
}

func (m *flowModel) find(id string) *flowMessage {
	i := slices.IndexFunc(m.messages, func(o *flowMessage) bool { return o.id == id })
	if i < 0 {
		return nil
	}
	return m.messages[i]
}

func (m *flowModel) arrive(id, key, session string) {
	m.sent++
	m.messages = append(m.messages, &flowMessage{id: id, key: key, session: session, number: m.sent, earliest: m.sent, latest: m.sent})
}

// deliverable returns the messages of key that are neither held, in backoff nor behind another of their session, oldest first.
func (m *flowModel) deliverable(key string) (all []*flowMessage) {
	blocked := map[string]bool{}
	for _, o := range m.messages {
		blocked[o.session] = blocked[o.session] || o.held
	}
	for _, o := range m.messages {
		if o.key == key && !o.held && o.notBefore <= m.now && (o.session == "" || !blocked[o.session]) {
			all = append(all, o)
		}
		blocked[o.session] = true
	}
	return all
}

func (m *flowModel) mayBeNext(first *flowMessage) bool {
	all := m.deliverable(first.key)
	return slices.Contains(all, first) && !slices.ContainsFunc(all, func(o *flowMessage) bool { return o.latest < first.earliest })
}

// endTurn puts a session behind all that has been sent. With one message left, that depends on how long a reader has held it.
func (m *flowModel) endTurn(session string) {
	waiting := slices.DeleteFunc(slices.Clone(m.messages), func(o *flowMessage) bool { return o.session != session })
	if session == "" || len(waiting) == 0 {
		return
	}
	m.turns++
	if waiting[0].latest = m.sent + m.turns; len(waiting) > 1 {
		waiting[0].earliest = m.sent + 1
	}
}

// refusal names the limit of key that a unit of n messages would exceed, or returns "".
func (m *flowModel) refusal(key string, n int) string {
	units := 0
	for _, o := range m.messages {
		if o.key == key && o.held && o.first {
			units++
		}
	}
	switch {
	case m.fairness.MaxConcurrency > 0 && units >= m.fairness.MaxConcurrency:
		return "the max_concurrency of its key"
	case !m.keys[key].has(n, m.fairness.Rate, m.fairness.Burst, m.now):
		return "the rate of its key"
	}
	return ""
}

func (m *flowModel) eligible(key string) bool {
	return m.deliverable(key) != nil && m.refusal(key, 1) == ""
}

// neglected returns a message that a reader with a free slot should have got, or nil.
func (m *flowModel) neglected() *flowMessage {
	for _, o := range m.messages {
		if m.eligible(o.key) && m.queue.has(1, m.limit.Rate, m.limit.Burst, m.now) {
			return m.deliverable(o.key)[0]
		}
	}
	return nil
}

// forgetLeads is called after each step: a key that cannot be served has no claim on the others.
func (m *flowModel) forgetLeads() {
	for pair := range m.lead {
		if !m.eligible(pair[1]) {
			delete(m.lead, pair)
		}
	}
}

// deliver checks the units that one call delivered, and holds them. It returns the first rule that is broken.
func (m *flowModel) deliver(units []*model.Unit, keys []string) error {
	m.forgetLeads()
	place := func(u *model.Unit) int { return cmp.Or(m.find(unitNames(u)[0]), &flowMessage{}).earliest }
	units = slices.SortedFunc(slices.Values(units), func(a, b *model.Unit) int { return cmp.Compare(place(a), place(b)) })
	served := map[string]int{}
	for _, u := range units {
		key, err := m.hold(unitNames(u))
		if err != nil {
			return fmt.Errorf("unit %v: %w", unitNames(u), err)
		}
		served[key]++
	}
	for _, a := range keys {
		for _, b := range keys {
			pair := [2]string{a, b}
			if m.lead[pair] = max(0, m.lead[pair]+served[a]-served[b]); m.fairness.Key != "" && m.lead[pair] > 1 && m.eligible(b) {
				return fmt.Errorf("key %q was served twice while key %q waited", a, b)
			}
		}
	}
	m.forgetLeads()
	return nil
}

// hold checks one unit and returns its key.
func (m *flowModel) hold(ids []string) (string, error) {
	first, n := m.find(ids[0]), len(ids)
	switch {
	case first == nil || first.held:
		return "", fmt.Errorf("%s does not wait", ids[0])
	case m.fairness.Key != "" && !m.mayBeNext(first):
		return "", fmt.Errorf("it is not the next of its key: %+v", first)
	case m.refusal(first.key, n) != "":
		return "", fmt.Errorf("it exceeds %s", m.refusal(first.key, n))
	case !m.queue.has(n, m.limit.Rate, m.limit.Burst, m.now):
		return "", fmt.Errorf("it exceeds the rate of the queue")
	}
	at := 0
	for _, o := range m.messages {
		if at < n && (o == first || first.session != "" && o.session == first.session) {
			if o.id != ids[at] || o.held {
				return "", fmt.Errorf("%s overtakes %s of its session", ids[at], o.id)
			}
			o.held, o.first = true, at == 0
			at++
		}
	}
	if at < n {
		return "", fmt.Errorf("%s is not next in its session", ids[at])
	}
	m.queue = m.queue.less(n, m.limit.Rate, m.now)
	m.keys[first.key] = m.keys[first.key].less(n, m.fairness.Rate, m.now)
	return first.key, nil
}

// settle ends the delivery of a unit.
func (m *flowModel) settle(st model.Settlement) {
	for _, id := range unitNames(st.Unit) {
		o := m.find(id)
		o.held, o.notBefore = false, m.now+max(st.Pause, 0)
		o.earliest, o.latest = o.number, o.number
		if st.Verdict == model.VerdictCommit || st.Verdict == model.VerdictDeadLetter {
			m.messages = slices.DeleteFunc(m.messages, func(other *flowMessage) bool { return other == o })
			m.endTurn(o.session)
		}
	}
}

// backlogs is what QueueInfo.LargestKeys must say.
func (m *flowModel) backlogs() map[string]broker.KeyBacklog {
	all := map[string]broker.KeyBacklog{}
	for _, o := range m.messages {
		b := all[o.key]
		if b.Key = o.key; o.held {
			b.InFlight++
		} else {
			b.Waiting++
		}
		all[o.key] = b
	}
	return all
}

package rollout

import (
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// replyGrace is how long a reply of the canary is only a provisional success. Without it, a burst of wrong replies would be promoted
// before their callers have failed.
const replyGrace = 10 * time.Second

// recentReplies counts the replies of the last replyGrace, by the second.
type recentReplies []replyBucket

type replyBucket struct {
	began time.Time
	count int64
}

func (r *recentReplies) add(now time.Time) {
	if len(*r) == 0 || now.Sub((*r)[len(*r)-1].began) >= time.Second {
		r.expire(now)
		*r = append(*r, replyBucket{began: now})
	}
	(*r)[len(*r)-1].count++
}

func (r *recentReplies) expire(now time.Time) {
	*r = slices.DeleteFunc(*r, func(b replyBucket) bool { return now.Sub(b.began) >= replyGrace })
}

func (r *recentReplies) count(now time.Time) (sum int64) {
	r.expire(now)
	for _, b := range *r {
		sum += b.count
	}
	return sum
}

// noteReply is for a commit of the canary. A side that ends its conversation hears no more, so its success is final.
func (c *Canary) noteReply(u *model.Unit, effects []model.Effect) {
	m := &u.Messages[len(u.Messages)-1]
	if m.Conversation != "" && hasEffect(effects, model.EffectSend, m.Conversation) && !hasEffect(effects, model.EffectEnd, m.Conversation) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.replies.add(time.Now())
	}
}

// earlyRequests is how many messages of a conversation count as requests. A conversation stays on one version, so a long one-way
// conversation would otherwise decide the trial.
const earlyRequests = 3

func isEarlyRequest(u *model.Unit) bool {
	m := &u.Messages[0]
	return m.Conversation != "" && m.Kind == broker.KindApp && m.MessageSeq < earlyRequests
}

func hasEffect(effects []model.Effect, kind model.EffectKind, conversation string) bool {
	return slices.ContainsFunc(effects, func(e model.Effect) bool { return e.Kind == kind && e.Conversation == conversation })
}

// mayLeadToAnswer asks less of the canary than of the stable version, which must reply, because a new version may answer later.
func mayLeadToAnswer(e model.Effect) bool {
	return e.Kind == model.EffectSend || e.Kind == model.EffectEnd || e.Kind == model.EffectTimer || e.Kind == model.EffectDefer
}

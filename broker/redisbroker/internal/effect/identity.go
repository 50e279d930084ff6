package effect

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/base64"
	"encoding/binary"
	"slices"
	"strconv"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// identity is the uid of a message that an effect sends, and its id in case the sender gave none. An empty id is generated later.
type identity struct{ uid, messageID string }

// identities gives the messages of one commit the identities that they get again if Redis loses the commit and the attempt is repeated.
// The repeat may send other messages, or in another order. So a uid hashes the message's content, and only equal messages are numbered.
type identities struct {
	queue   string
	unit    *model.Unit
	effects []model.Effect

	cause string // computed for the first message
	equal map[[sha256.Size]byte]uint64
}

// next returns the identity of the next message of the commit.
func (ids *identities) next(e *model.Effect) identity {
	if e.UID != "" {
		return identity{uid: e.UID}
	}
	if ids.equal == nil {
		ids.cause, ids.equal = causeOf(ids.queue, ids.unit, ids.effects), map[[sha256.Size]byte]uint64{}
	}
	if ids.cause == "" {
		return identity{uid: record.NewUID()}
	}
	sum := hashMessage(ids.cause, e)
	before := ids.equal[sum]
	ids.equal[sum]++
	if before > 0 {
		sum = sha256.Sum256(binary.AppendUvarint(sum[:], before))
	}
	// The uid has the length of record.NewUID, and the id about that of NewMessageID.
	return identity{base64.RawURLEncoding.EncodeToString(sum[:12]), base32.StdEncoding.EncodeToString(sum[12:22])[:14]}
}

func hashMessage(cause string, e *model.Effect) (sum [sha256.Size]byte) {
	head := append(make([]byte, 0, 256), byte(e.Kind))
	for _, part := range [...]string{cause, e.Queue, e.Conversation, e.Text} {
		head = append(binary.AppendUvarint(head, uint64(len(part))), part...)
	}
	h := sha256.New()
	h.Write(record.AppendContent(head, e.Message))
	h.Write(e.Message.Body)
	h.Sum(sum[:0])
	return sum
}

// causeOf returns a string that identifies a commit and is the same for its retries, or "" if there is none.
func causeOf(queue string, unit *model.Unit, effects []model.Effect) string {
	// A workflow's messages get new uids after a loss, and a worker commits many steps with one.
	if i := slices.IndexFunc(effects, func(e model.Effect) bool { return e.Kind == model.EffectJournal }); i >= 0 {
		return effects[i].Key
	}
	if unit == nil || len(unit.Messages) == 0 {
		return ""
	}
	// A message is consumed once, but it can be dead-lettered or deferred with sends before that. A resubmit gives it a new number.
	mayReturn := slices.ContainsFunc(effects, func(e model.Effect) bool { return e.SettlesMessage() })
	parts := append(make([]string, 0, 4), queue)
	for i := range unit.Messages { // all of them, since nothing says which one led to a send
		m := &unit.Messages[i]
		parts = append(parts, m.UID(queue))
		if mayReturn {
			parts = append(parts, strconv.FormatInt(m.SequenceNumber, 10))
		}
		if mayReturn && isRetried(effects, i) { // it keeps its number, and each of its deliveries commits
			parts = append(parts, strconv.Itoa(m.DeliveryCount))
		}
	}
	return strings.Join(parts, "\n")
}

// WithNewUIDs returns a copy of effects with fresh uids, so that no message counts as a retry of another.
func WithNewUIDs(effects []model.Effect) []model.Effect {
	effects = slices.Clone(effects)
	for i := range effects {
		if effects[i].UID == "" {
			effects[i].UID = record.NewUID()
		}
	}
	return effects
}

// identifying returns the parts of an EffectSendTo that identify its message. On a queue with duplicate detection, the message id alone does.
func (en *Encoder) identifying(e *model.Effect) *model.Effect {
	if to, _ := en.dir.Now().Queue(e.Queue); !to.Settings.DetectDuplicates || e.Message.MessageID == "" {
		return e
	}
	return &model.Effect{Kind: e.Kind, Queue: e.Queue, UID: e.UID, Message: broker.Outgoing{MessageID: e.Message.MessageID}}
}

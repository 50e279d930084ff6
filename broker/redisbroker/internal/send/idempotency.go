package send

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// idempotency is the idempotency key of a job, as scripts/lib/idempotency.lua takes it.
type idempotency struct {
	digest      string
	window      time.Duration
	fingerprint string // of the messages
	firstID     string // generated message ids derive from it, so that a repeat can report those of the first send
	seed        string // of the uids
	delivery    string // see record.WithDelivery; "" unless a purge forgets the key

	parts []*idempotency // one for each message, from SendOptions.MessageKeys
}

// newIdempotency returns nil for a send without a key.
func newIdempotency(opt *broker.SendOptions, msgs []broker.Outgoing) (*idempotency, error) {
	if opt.MessageKeys != nil {
		return withMessageKeys(*opt, msgs)
	}
	if opt.IdempotencyKey == "" {
		return nil, nil
	}
	window := cmp.Or(opt.IdempotencyWindow, model.DefaultIdempotencyWindow)
	if window < time.Millisecond || window > model.MaxIdempotencyWindow {
		return nil, broker.ErrInvalid.With("the idempotency window is %v; it must be between 1ms and %v", window, model.MaxIdempotencyWindow)
	}
	sum := sha256.Sum256([]byte(opt.IdempotencyKey))
	k := &idempotency{digest: base64.RawURLEncoding.EncodeToString(sum[:18]), window: window}
	if opt.ForgetOnPurge {
		k.delivery = k.digest
	}
	if k.fingerprint = strconv.Itoa(len(msgs)); !opt.AnyContent {
		k.fingerprint = fingerprint(msgs)
	}
	return k, nil
}

// withMessageKeys gives each message the key that a send of only that message would have.
func withMessageKeys(opt broker.SendOptions, msgs []broker.Outgoing) (*idempotency, error) {
	keys, isSignal := opt.MessageKeys, opt.Signal != nil || opt.AsSignal != ""
	hasAllKeys := len(keys) == len(msgs) && !slices.Contains(keys, "") && opt.IdempotencyKey != ""
	if !hasAllKeys || len(msgs) < 2 || !opt.AnyContent || isSignal || slices.Contains(keys, opt.IdempotencyKey) {
		return nil, broker.ErrInvalid.With("MessageKeys needs AnyContent, no signal, a key for each of several messages, and another one as the IdempotencyKey")
	}
	opt.MessageKeys = nil
	k, err := newIdempotency(&opt, msgs)
	for i := 0; err == nil && i < len(keys); i++ {
		var part *idempotency
		opt.IdempotencyKey = keys[i]
		part, err = newIdempotency(&opt, msgs[i:i+1])
		k.parts = append(k.parts, part)
	}
	return k, err
}

// derive gives a retry the ids and uids of the first send, so that a database's inbox recognizes it after Redis has lost the key. They change
// twice per window, because a send after the window is a new one, even by a clock that differs. queue distinguishes a recreated queue from the
// earlier one.
func (k *idempotency) derive(queue *catalog.QueueEntry, now time.Time) {
	period := now.UnixMicro() / (k.window / 2).Microseconds()
	k.seed = broker.DeriveUID(k.digest, fmt.Sprintln(queue.Settings.Name, queue.Created, k.fingerprint, k.window, period))
	k.firstID = k.seed[:generatedIDLength]
	if k.delivery != "" {
		k.delivery = k.digest + "." + record.Escape(queue.Settings.Name)
	}
	for i, part := range k.parts {
		part.derive(queue, now)
		part.firstID = generatedID(k.firstID, i)
	}
}

const generatedIDLength = 20

// uid is that of the message at place i. It has the length of record.NewUID.
func (k *idempotency) uid(i int) string {
	if k.parts != nil {
		return k.parts[i].uid(0)
	}
	sum := sha256.Sum256(strconv.AppendInt([]byte(k.seed), int64(i), 10))
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}

// fingerprint hashes the sender-supplied parts of msgs.
func fingerprint(msgs []broker.Outgoing) string {
	h := sha256.New()
	var head []byte
	for _, m := range msgs {
		head = record.AppendContent(head[:0], m)
		h.Write(head)
		h.Write(m.Body)
	}
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:9])
}

// generatedID is the id of the message at place i of a keyed send that did not choose one.
func generatedID(firstID string, i int) string {
	if i == 0 {
		return firstID
	}
	return firstID + "-" + strconv.Itoa(i)
}

// appendKeys adds the idempotency keys of jobs to the arguments of the script append.
func appendKeys(args []any, jobs []*sendJob) []any {
	place := 0
	for _, j := range jobs {
		if j.key != nil {
			for i, part := range j.key.parts { // first, so that the record of the whole send replaces that of its first message in the answer
				args = part.appendTo(args, place+i, 1)
			}
			args = j.key.appendTo(args, place, j.n)
		}
		place += j.n
	}
	return args
}

func (k *idempotency) appendTo(args []any, place, n int) []any {
	return append(args, k.digest, k.window.Milliseconds(), k.fingerprint+" "+k.firstID, place, n)
}

// isOfPart reports whether a record in the answer is only that of the first message's own key.
func (k *idempotency) isOfPart(stored string) bool {
	f := strings.Fields(stored)
	return k.parts != nil && len(f) > 1 && f[1] == k.parts[0].fingerprint
}

// replay returns the receipts of the first send with this key, from its record: end of the window, fingerprint, first id, answer.
func (k *idempotency) replay(queue, stored string, msgs []broker.Outgoing) (model.SendResult, error) {
	f := strings.Fields(stored)
	if len(f) != 4 {
		return model.SendResult{}, broker.ErrCorrupt.With("idempotency record %q of %q", stored, queue)
	}
	if f[1] != k.fingerprint {
		return model.SendResult{}, broker.ErrIdempotencyKeyReused.With("nothing was stored in %q; use a new key for each distinct message", queue)
	}
	first, err := parseAnswer(f[3])
	if err != nil {
		return model.SendResult{}, broker.ErrCorrupt.With("idempotency record %q of %q", stored, queue)
	}
	out := make([]model.Receipt, len(msgs))
	for i := range out {
		out[i].MessageID = cmp.Or(msgs[i].MessageID, generatedID(f[2], i))
		first.write(i, &out[i])
	}
	return model.SendResult{Receipts: out, Replayed: true}, nil
}

// flags are what the script append must know about all jobs of a call.
func flags(jobs []*sendJob) string {
	switch {
	case jobs[0].whileOff:
		return "o"
	case slices.ContainsFunc(jobs, func(j *sendJob) bool { return j.timed }):
		return "t"
	}
	return ""
}

//go:build !wasip1

package sdk

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"parley/sdk/abi"
)

func (f host) messageCount() int32 { return int32(len(f.Messages)) }

// message returns one of the unit, or one that the last Peek or Retained found, or nil.
func (f host) message(i uint32) *FakeMessage {
	list := f.Messages
	if i >= abi.FirstSeen {
		list, i = f.seen, i-abi.FirstSeen
	}
	if int(i) >= len(list) {
		return nil
	}
	return &list[i]
}

func (f host) messageField(i, field uint32, buf []byte) int32 {
	m := f.message(i)
	if m == nil {
		return int32(abi.ErrIndex)
	}
	fields := [...]string{
		abi.FieldMessageID: m.ID, abi.FieldSessionID: m.Session, abi.FieldType: cmp.Or(m.Type, "DEFAULT"),
		abi.FieldConversation: m.Conversation, abi.FieldGroup: m.Group, abi.FieldService: m.Service,
		abi.FieldFarService: m.FarService, abi.FieldContract: m.Contract, abi.FieldValidation: m.Validation,
		abi.FieldKind: string(cmp.Or(m.Kind, Application)), abi.FieldQueue: f.Queue, abi.FieldStatus: status(i, m), abi.FieldUID: m.uid(i),
	}
	if i := field - abi.FieldContentType; field >= abi.FieldContentType {
		return fill(buf, *m.Standard.fields()[i])
	}
	return fill(buf, fields[field])
}

// status returns the status of message i. The unit's own messages are locked.
func status(i uint32, m *FakeMessage) string {
	if i < abi.FirstSeen {
		return "locked"
	}
	return cmp.Or(m.Status, "ready")
}

func (f host) messageNumber(i, number uint32, out *[8]byte) int32 {
	m := f.message(i)
	if m == nil {
		return int32(abi.ErrIndex)
	}
	ms := func(t time.Time) int64 {
		if t.IsZero() {
			return 0
		}
		return t.UnixMilli()
	}
	seq := m.MessageSequence
	if m.Conversation == "" {
		seq = -1
	}
	numbers := [...]int64{
		abi.NumberSequence: m.Sequence, abi.NumberMessageSequence: seq, abi.NumberPriority: int64(m.Priority),
		abi.NumberEnqueued: ms(m.Enqueued), abi.NumberExpires: ms(m.Expires),
		abi.NumberDeliveryCount: int64(m.DeliveryCount), abi.NumberAttempt: int64(max(f.Attempt, 1)),
		abi.NumberRollbacks: int64(m.Rollbacks), abi.NumberRetained: int64(m.Retained),
		abi.NumberDelivery: int64(m.DeliveryCount),
	}
	if i < abi.FirstSeen {
		numbers[abi.NumberDelivery]++
		numbers[abi.NumberRetained] = 1
	}
	binary.LittleEndian.PutUint64(out[:], uint64(numbers[number]))
	return 0
}

func (f host) messageProperty(i uint32, name string, buf []byte) int32 {
	v, refused := f.value(i, name)
	if refused != 0 {
		return int32(refused)
	}
	return fill(buf, v.text)
}

// value returns a property of message i, or an error code.
func (f host) value(i uint32, name string) (Value, abi.Errno) {
	m := f.message(i)
	if m == nil {
		return Value{}, abi.ErrIndex
	}
	v, ok := m.value(name)
	if !ok {
		return Value{}, abi.ErrNotFound
	}
	return v, 0
}

// value looks up a property in m's Values and Properties.
func (m *FakeMessage) value(name string) (Value, bool) {
	if v, ok := m.Values[name]; ok {
		return v, true
	}
	text, ok := m.Properties[name]
	return Text(text), ok
}

func (f host) messagePropertyType(i uint32, name string) int32 {
	v, refused := f.value(i, name)
	if refused != 0 {
		return int32(refused)
	}
	return int32(v.typ)
}

func (f host) messageProperties(i uint32, buf []byte) int32 {
	m := f.message(i)
	if m == nil {
		return int32(abi.ErrIndex)
	}
	names := slices.AppendSeq(slices.Collect(maps.Keys(m.Properties)), maps.Keys(m.Values))
	slices.Sort(names)
	var list []byte
	for _, name := range slices.Compact(names) {
		if !abi.SystemProperty(name) {
			v, _ := m.value(name)
			list = abi.AppendProperty(list, name, v.text)
		}
	}
	return fill(buf, string(list))
}

func (f host) messageBody(i uint32, buf []byte) int32 {
	m := f.message(i)
	if m == nil {
		return int32(abi.ErrIndex)
	}
	return fill(buf, string(m.Body))
}

func (f host) messageDeadLetter(i uint32, reason, description string) int32 {
	return f.single(Effect{Kind: EffectDeadLetter, Index: int(i), Reason: reason, Text: description})
}

func (f host) messageDefer(i uint32) int32 {
	if uint64(i) < uint64(len(f.Messages)) && f.Messages[i].Conversation != "" {
		return int32(abi.ErrInvalid)
	}
	return f.single(Effect{Kind: EffectDefer, Index: int(i)})
}

func (f host) messageRetry(i uint32, text string, pauseMS int64) int32 {
	if uint64(i) < uint64(len(f.Messages)) && f.Messages[i].Conversation+f.Messages[i].Session != "" {
		return int32(abi.ErrInvalid)
	}
	return f.single(Effect{Kind: EffectRetry, Index: int(i), Text: text, After: time.Duration(pauseMS) * time.Millisecond})
}

// single stages a dead-letter, retry or defer of one message. As on a real host, the last call for a message wins.
func (f host) single(one Effect) int32 {
	if uint64(one.Index) >= uint64(len(f.Messages)) {
		return int32(abi.ErrIndex)
	}
	before := len(f.staged.Effects)
	n := f.stage(one)
	if n == 0 {
		same := func(e Effect) bool {
			return (e.Kind == EffectDeadLetter || e.Kind == EffectDefer || e.Kind == EffectRetry) && e.Index == one.Index
		}
		earlier := slices.DeleteFunc(slices.Clone(f.staged.Effects[:before]), same)
		f.staged.Effects = append(earlier, f.staged.Effects[before:]...)
	}
	return n
}

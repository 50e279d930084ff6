package effect

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// receiptFormat is the first byte of stored effects. The number of effects follows, then the arguments of lazy/effects.lua without unit
// numbers, each prefixed with its length. Databases hold these across upgrades, so a change to an effect's arguments needs a new format.
const receiptFormat = 1

// storedArity is the number of arguments of each kind of effect that a receipt can hold.
var storedArity = map[string]int{"S": 5, "Q": 6, "q": 3, "B": 7, "E": 5, "T": 4, "X": 1, "M": 2, "P": 3, "Z": 2, "C": 6, "J": 2, "W": 5}

// EncodeReceipt implements model.Receipts.EncodeEffects.
func (en *Encoder) EncodeReceipt(ctx context.Context, queue string, unit *model.Unit, effects []model.Effect) ([]byte, error) {
	list := List{isReceipt: true}
	list.describeJob(unit, effects)
	en.listHandled(&list, queue, unit, effects)
	count := list.Neffects
	for i := range effects {
		if !effects[i].SettlesMessage() {
			count++
		}
		if effects[i].IsText { // see markText
			count++
		}
	}
	if count == 0 {
		return nil, nil
	}
	if err := en.checkStateSize(queue, unit, effects); err != nil {
		return nil, err
	}
	if err := en.EncodeEffects(ctx, &list, 1, queue, unit, effects); err != nil {
		return nil, err
	}
	stored := binary.AppendUvarint([]byte{receiptFormat}, uint64(count))
	args := list.Effects
	for range count { // only the limit on the state can follow them, and a receipt is never rejected
		end := 2 + storedArity[args[1].(string)]
		if err := en.dateSignal(ctx, queue, args[1:end]); err != nil {
			return nil, err
		}
		for _, arg := range args[1:end] {
			text, isBytes := arg.([]byte)
			if !isBytes {
				text = fmt.Append(nil, arg)
			}
			stored = append(binary.AppendUvarint(stored, uint64(len(text))), text...)
		}
		args = args[end:]
	}
	return stored, nil
}

// dateSignal gives an effect that is a signal the time of its commit. If Redis loses it, it can then still win against a later timeout.
func (en *Encoder) dateSignal(ctx context.Context, queue string, effect []any) error {
	const restOfSend = 5
	if effect[0] != "Q" {
		return nil
	}
	rest, _ := effect[restOfSend].(string)
	if !record.IsSignal(rest) {
		return nil
	}
	now, err := en.conn.TimeWithin(ctx, en.conn.Keys().Prefix(queue), time.Minute)
	effect[restOfSend] = record.WithCommitTime(rest, now)
	return err
}

// checkStateSize enforces max_state_size before the database commits, as the effect L of lazy/effects.lua does in Redis.
func (en *Encoder) checkStateSize(queue string, unit *model.Unit, effects []model.Effect) error {
	q, _ := en.dir.Now().Queue(queue)
	if q.Settings.MaxStateSize == 0 || unit == nil {
		return nil
	}
	if stateSize(model.StateAfter(unit.State, effects)) > max(stateSize(unit.State), q.Settings.MaxStateSize) {
		return broker.ErrStateSize
	}
	return nil
}

func stateSize(state map[string][]byte) (size int) {
	for key, value := range state {
		size += len(record.Escape(key)) + len(value)
	}
	return size
}

// AddReceipt adds the effects of r as those of unit number u.
func (c *List) AddReceipt(u int, r *model.DatabaseReceipt) error {
	effects, ok := decodeEffects(r.Effects)
	if !ok {
		return broker.ErrCorrupt.With("receipt %d of the database is damaged, or a newer version of Parley wrote it", r.Number)
	}
	effects = slices.DeleteFunc(effects, func(stored []any) bool { return describesJob(stored) || listsHandled(stored) })
	earlier := make([]string, len(r.After))
	for i, n := range r.After {
		earlier[i] = strconv.FormatInt(n, 10)
	}

	c.add(u, "A", r.Source, r.Number, r.Deadline.UnixMilli(), strings.Join(earlier, " "), r.Group)
	for _, args := range effects {
		c.add(u, args...)
	}
	return nil
}

// decodeEffects returns the kind and arguments of each stored effect.
func decodeEffects(stored []byte) (effects [][]any, ok bool) {
	if len(stored) == 0 || stored[0] != receiptFormat {
		return nil, false
	}
	count, width := binary.Uvarint(stored[1:])
	if width <= 0 {
		return nil, false
	}
	var values []any
	for rest := stored[1+width:]; len(rest) > 0; {
		size, width := binary.Uvarint(rest)
		if width <= 0 || size > uint64(len(rest)-width) {
			return nil, false
		}
		values, rest = append(values, rest[width:width+int(size)]), rest[width+int(size):]
	}
	for len(values) > 0 {
		arity, known := storedArity[string(values[0].([]byte))]
		if !known || len(values) <= arity {
			return nil, false
		}
		effects, values = append(effects, values[:1+arity]), values[1+arity:]
	}
	return effects, uint64(len(effects)) == count
}

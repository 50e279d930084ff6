package guest

import (
	"io"
	"slices"
	"strconv"
	"strings"

	"parley/broker"
	"parley/internal/model"
	"parley/sdk/abi"
)

// deadLetter stores the reason and description for the dead-letter result that the handler is about to return.
func deadLetter(in *instance, a args) int64 {
	reason, description := a.text(), a.text()
	if a.err != 0 {
		return int64(a.err)
	}
	in.reason, in.description = reason, description
	return 0
}

// messageDeadLetter stages dead-lettering one message of the unit. The last call for a message wins.
func messageDeadLetter(in *instance, a args) int64 {
	index := a.u32()
	e := model.Effect{Kind: model.EffectDeadLetter, Index: int(index), Reason: a.text(), Text: a.text()}
	if uint64(index) >= uint64(len(in.messages())) {
		a.refuse(abi.ErrIndex)
	}
	if a.err != 0 {
		return int64(a.err)
	}
	return in.single(index, e)
}

// messageDefer stages deferring one message of the unit.
func messageDefer(in *instance, a args) int64 {
	index := a.u32()
	if uint64(index) >= uint64(len(in.messages())) {
		return int64(abi.ErrIndex)
	}
	if in.messages()[index].Conversation != "" {
		return in.refuse(broker.ErrDeferDialog)
	}
	return in.single(index, model.Effect{Kind: model.EffectDefer, Index: int(index)})
}

// messageRetry stages failing one message of the unit alone.
func messageRetry(in *instance, a args) int64 {
	index := a.u32()
	e := model.Effect{Kind: model.EffectRetry, Index: int(index), Text: a.text(), After: -1}
	if int64(a.rest[0]) != -1 {
		e.After = a.span()
	}
	if uint64(index) >= uint64(len(in.messages())) {
		a.refuse(abi.ErrIndex)
	}
	if a.err != 0 {
		return int64(a.err)
	}
	if err := model.CheckRetry(&in.messages()[index]); err != nil {
		return in.refuse(err)
	}
	return in.single(index, e)
}

// single stages a dead-letter, retry or defer for one message of the unit, replacing any earlier one.
func (in *instance) single(index uint32, e model.Effect) int64 {
	in.touch(index)
	if i, again := in.singles[index]; again {
		return in.restage(i, e)
	}
	n := in.stage(e)
	if n == 0 {
		if in.singles == nil {
			in.singles = make(map[uint32]int)
		}
		in.singles[index] = len(in.effects) - 1
	}
	return n
}

// retryAfter sets how long the unit waits for its next attempt, if this one fails.
func retryAfter(in *instance, a args) int64 {
	pause := a.span()
	if a.err != 0 {
		return int64(a.err)
	}
	in.pause = pause
	return 0
}

// discardInstance is a special argument of fail that discards the instance.
const discardInstance = "\x00discard"

// unfinishedWork is what modules of 0.8 pass in its place, before a failure that leaves work behind.
const unfinishedWork = "\x00unfinished"

// fail keeps the text of the failure that the handler is about to return.
func fail(in *instance, a args) int64 {
	text := a.text()
	if a.err != 0 {
		return int64(a.err)
	}
	if text == discardInstance || text == unfinishedWork {
		in.discard = true
		return 0
	}
	if text == strayWrite {
		in.isolateFiles()
		return 0
	}
	if cause, isCause := strings.CutPrefix(text, abi.CausePrefix); isCause {
		in.failCause = cause
	} else {
		in.failText = text
	}
	return 0
}

// logLine keeps a line for the result of the attempt, and forwards it to the host's log.
func logLine(in *instance, a args) int64 {
	level := int(int32(a.u32()))
	text := a.text()
	if a.err != 0 || in.replaying() {
		return int64(a.err)
	}
	in.logs.add(model.LogLine{Time: in.now(), Level: level, Stream: "log", Text: text, Span: in.activeSpan()})
	if in.logsNow() {
		in.forward(level, "log", text, len(text))
	}
	return 0
}

// config returns a value of the plugin's configuration.
func config(in *instance, a args) int64 {
	key, buf := a.view(), a.buf()
	if a.err != 0 {
		return int64(a.err)
	}
	value, ok := in.plugin.opts.Config[string(key)]
	if !ok && string(key) == abi.ConfigMemory {
		value, ok = strconv.FormatInt(in.plugin.opts.Limits.Memory, 10), true
	}
	if !ok {
		return int64(abi.ErrNotFound)
	}
	return fill(in, buf, value)
}

// now returns the time in nanoseconds.
func now(in *instance, _ args) int64 {
	in.need(Clock)
	return in.reading().UnixNano()
}

// random fills a buffer with random bytes.
func random(in *instance, a args) int64 {
	buf := a.buf()
	switch {
	case a.err != 0:
		return int64(a.err)
	case len(buf) > maxRandom:
		return int64(abi.ErrInvalid)
	}
	in.needRandom()
	if err := in.randomize(buf); err != nil {
		return int64(abi.ErrRefused)
	}
	return 0
}

// maxRandom bounds one request for random bytes.
const maxRandom = 64 << 10

const (
	randomPrice = 128      // fuel cost of one random byte, as a number of bytes copied
	randomPiece = 16 << 10 // bytes generated per uninterruptible step
)

// randomize fills b for the guest, which pays for it.
func (in *instance) randomize(b []byte) error {
	for piece := range slices.Chunk(b, randomPiece) {
		in.pay(len(piece) * randomPrice)
		if _, err := in.random(piece); err != nil {
			return err
		}
	}
	return nil
}

// needRandom stops a handler that lacks the capability random. It is allowed during startup, when the language runtime seeds itself.
func (in *instance) needRandom() {
	if in.handling() {
		in.need(Random)
	}
}

// random fills b from the source of the attempt, or from the instance's own.
func (in *instance) random(b []byte) (int, error) {
	if in.handling() && in.inv.Random != nil {
		return io.ReadFull(in.inv.Random, b)
	}
	return io.ReadFull(in.source, b)
}

// traceparent returns the W3C context of the attempt.
func traceparent(in *instance, a args) int64 {
	buf := a.buf()
	switch {
	case a.err != 0:
		return int64(a.err)
	case in.inv == nil:
		in.trial.object(errStartIsTraced)
		return 0
	}
	return fill(in, buf, in.inv.Traceparent())
}

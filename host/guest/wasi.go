package guest

import (
	"context"
	"encoding/binary"
	"math"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"
)

// WASI error numbers.
const (
	wasiBadf        = 8
	wasiFault       = 21
	wasiInval       = 28
	wasiIO          = 29
	wasiTooManyOpen = 33
	wasiNameTooLong = 37
	wasiNoSpace     = 51
)

// maxVectors and maxSubscriptions bound the work of one WASI call, which the meter cannot see.
const (
	maxVectors       = 1024
	maxSubscriptions = 64
)

// wasiFunction implements one import of WASI. It returns 0 or an error number.
type wasiFunction func(in *instance, mem api.Memory, stack []uint64) int64

// exportWASI adds WASI preview 1 to b: wazero's, except for the functions that may block, print or take long.
func exportWASI(b wazero.HostModuleBuilder) {
	wasi_snapshot_preview1.NewFunctionExporter().ExportFunctions(b)
	const i32 = api.ValueTypeI32
	override := func(name string, f wasiFunction, params ...api.ValueType) {
		g := func(ctx context.Context, mod api.Module, stack []uint64) {
			in := instanceOf(ctx)
			stack[0] = uint64(f(in, mod.Memory(), stack))
			in.holdRecords(0)
		}
		b.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(g), params, []api.ValueType{i32}).Export(name)
	}
	override("poll_oneoff", pollOneoff, i32, i32, i32, i32)
	override("random_get", randomGet, i32, i32)
	override("args_sizes_get", stringSizes((*instance).arguments), i32, i32)
	override("args_get", stringContents((*instance).arguments), i32, i32)
	override("environ_sizes_get", stringSizes((*instance).environment), i32, i32)
	override("environ_get", stringContents((*instance).environment), i32, i32)
	for name, original := range wazeroWASI() {
		if f := fileFunction(name, original); f != nil {
			override(name, f, original.ParamTypes()...)
		}
	}
}

// vectors calls transfer for each buffer of fd_read or fd_write until it takes less than a whole one, and stores the total for the guest.
// transfer charges for its bytes.
func vectors(in *instance, mem api.Memory, stack []uint64, transfer func(b []byte) int) int64 {
	at, count, total := uint32(stack[1]), uint32(stack[2]), uint32(0)
	if count > maxVectors {
		return wasiInval
	}
	in.charge(int(count) * bytesPerUnit)
	for i := range count {
		entry, ok := mem.Read(at+8*i, 8)
		if !ok {
			return wasiFault
		}
		b, ok := mem.Read(binary.LittleEndian.Uint32(entry), binary.LittleEndian.Uint32(entry[4:]))
		if !ok {
			return wasiFault
		}
		n := transfer(b)
		total += uint32(n)
		if n < len(b) {
			break
		}
	}
	if !mem.WriteUint32Le(uint32(stack[3]), total) {
		return wasiFault
	}
	return 0
}

// fdWrite captures what the guest prints.
func fdWrite(in *instance, mem api.Memory, stack []uint64) int64 {
	out, line, level, stream := &in.stdout, &in.outLine, levelStdout, "stdout"
	from := origin{span: in.activeSpan(), replayed: in.replaying()}
	tells := in.logsNow() && !from.replayed
	switch uint32(stack[0]) {
	case 1:
		tells = tells && !in.replies
	case 2:
		out, line, level, stream = &in.stderr, &in.errLine, levelStderr, "stderr"
	default:
		return wasiBadf
	}
	return vectors(in, mem, stack, func(b []byte) int {
		out.noteOrigin(b, from)
		out.write(b)
		in.charge(min(len(b), out.limit) * (1 + in.secrets.price()))
		if tells {
			in.print(line, level, stream, b)
		}
		return len(b)
	})
}

// fdRead gives a WASI command the body of its message on stdin.
func fdRead(in *instance, mem api.Memory, stack []uint64) int64 {
	if uint32(stack[0]) != 0 {
		return wasiBadf
	}
	return vectors(in, mem, stack, func(b []byte) int {
		n := copy(b, in.stdin)
		in.stdin = in.stdin[n:]
		in.charge(n)
		return n
	})
}

// randomGet fills a buffer with random bytes.
func randomGet(in *instance, mem api.Memory, stack []uint64) int64 {
	buf, ok := mem.Read(uint32(stack[0]), uint32(stack[1]))
	if !ok {
		return wasiFault
	}
	in.needRandom()
	if err := in.randomize(buf); err != nil {
		panic(err)
	}
	return 0
}

// Kinds of subscriptions of poll_oneoff.
const (
	subscribeClock = 0
	subscribeRead  = 1
	subscribeWrite = 2
)

// pollOneoff waits for the earliest clock, unless a file is asked for: files are always ready. The wait ends early when
// the attempt does.
func pollOneoff(in *instance, mem api.Memory, stack []uint64) int64 {
	count := uint32(stack[2])
	if count == 0 || count > maxSubscriptions {
		return wasiInval
	}
	subs, ok := mem.Read(uint32(stack[0]), count*48)
	if !ok {
		return wasiFault
	}
	events, ok := mem.Read(uint32(stack[1]), count*32)
	if !ok {
		return wasiFault
	}
	wait := time.Duration(math.MaxInt64)
	for i := range count {
		if subs[48*i+8] != subscribeClock {
			wait = 0
			continue
		}
		d, errno := in.clockWait(subs[48*i:])
		if errno != 0 {
			return errno
		}
		wait = min(wait, d)
	}
	if wait > 0 {
		in.trial.object(errStartSleeps)
		in.sleep(wait)
		if in.ticks += int64(wait); in.handling() {
			in.inv.Workflow.Slept(wait)
		}
	}
	n := in.happened(subs, events, wait)
	if !mem.WriteUint32Le(uint32(stack[3]), n) {
		return wasiFault
	}
	return 0
}

// clockWait is how long a clock subscription has to wait.
func (in *instance) clockWait(sub []byte) (time.Duration, int64) {
	timeout := binary.LittleEndian.Uint64(sub[24:])
	d := time.Duration(min(timeout, math.MaxInt64))
	if binary.LittleEndian.Uint16(sub[40:])&1 == 0 {
		return d, 0
	}
	switch binary.LittleEndian.Uint32(sub[16:]) {
	case 0:
		return max(d-time.Duration(in.walltime().UnixNano()), 0), 0
	case 1:
		return max(d-time.Duration(in.nanotime()), 0), 0
	}
	return 0, wasiInval
}

// happened writes an event for each subscription that is due after waiting for waited, and returns how many.
func (in *instance) happened(subs, events []byte, waited time.Duration) (n uint32) {
	for ; len(subs) > 0; subs = subs[48:] {
		kind := subs[8]
		if kind == subscribeClock {
			frozen := in.plugin.opts.timeless && binary.LittleEndian.Uint32(subs[16:]) == 0 // a frozen wall clock never reaches a deadline
			relative := frozen || binary.LittleEndian.Uint16(subs[40:])&1 == 0
			if d, _ := in.clockWait(subs); relative && d > waited || !relative && d > 0 {
				continue
			}
		}
		e := events[32*n : 32*n+32]
		clear(e)
		copy(e, subs[:8])
		e[10] = kind
		if kind == subscribeRead {
			binary.LittleEndian.PutUint64(e[16:], uint64(len(in.stdin)))
		} else if kind != subscribeClock && kind != subscribeWrite {
			e[8] = wasiInval
		}
		n++
	}
	return n
}

// exportAbort adds the abort function that AssemblyScript calls when an assertion fails.
func exportAbort(b wazero.HostModuleBuilder) {
	const i32 = api.ValueTypeI32
	abort := func(ctx context.Context, mod api.Module, stack []uint64) {
		text, cut := assemblyString(mod.Memory(), uint32(stack[0]))
		panic(abortError(instanceOf(ctx).secrets.hide(text, false, cut)))
	}
	b.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(abort), []api.ValueType{i32, i32, i32, i32}, nil).Export("abort")
}

type abortError string

func (e abortError) Error() string { return "abort: " + string(e) }

// assemblyString reads a string of AssemblyScript: UTF-16, its length in bytes in front of it. A long one is cut.
func assemblyString(mem api.Memory, at uint32) (said string, cut bool) {
	if at < 4 {
		return "", false
	}
	size, ok := mem.ReadUint32Le(at - 4)
	if !ok {
		return "", false
	}
	b, ok := mem.Read(at, min(size, exitTail))
	if !ok {
		return "", false
	}
	text := make([]rune, 0, len(b)/2)
	for ; len(b) >= 2; b = b[2:] {
		text = append(text, rune(binary.LittleEndian.Uint16(b)))
	}
	return string(text), size > exitTail
}

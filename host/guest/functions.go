package guest

import (
	"context"
	"strings"
	"unicode/utf8"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"parley/sdk/abi"
)

// function implements one import of parley_v1. It reads its parameters from a in order, and returns the result: negative ones are abi.Errno
// values. a is a value because a pointer would escape to the heap in each call.
type function func(in *instance, a args) int64

// functions holds the implementation of every name of abi.Functions.
var functions = map[string]function{
	"message_count":       messageCount,
	"message_field":       messageField,
	"message_number":      messageNumber,
	"message_property":    messageProperty,
	"message_properties":  messageProperties,
	"message_body":        messageBody,
	"message_json":        messageJSON,
	"message_json_offset": messageJSONOffset,
	"dialog_begin":        dialogBegin,
	"dialog_send":         dialogSend,
	"dialog_end":          dialogEnd,
	"dialog_end_error":    dialogEndError,
	"dialog_move":         dialogMove,
	"dialog_retained":     dialogRetained,
	"timer_after":         timerAfter,
	"timer_cron":          timerCron,
	"timer_cancel":        timerCancel,
	"state_get":           stateGet,
	"state_put":           statePut,
	"state_delete":        stateDelete,
	"queue_send":          queueSend,
	"topic_publish":       topicPublish,
	"queue_peek":          queuePeek,
	"conversation_end":    conversationEnd,
	"queue_enable":        queueEnable,
	"dead_letter":         deadLetter,
	"message_dead_letter": messageDeadLetter,
	"message_defer":       messageDefer,
	"message_retry":       messageRetry,
	"retry_after":         retryAfter,
	"fail":                fail,
	"log":                 logLine,
	"config":              config,
	"secret":              secret,
	"now":                 now,
	"random":              random,
	"traceparent":         traceparent,

	"span_start":     spanStart,
	"span_end":       spanEnd,
	"span_attribute": spanAttribute,
	"span_set":       spanSet,
	"span_get":       spanGet,
	"span_event":     spanEvent,
	"span_link":      spanLink,
	"metric_record":  metricRecord,

	"message_property_type": messagePropertyType,
	"send_property":         sendProperty,
	"send_field":            sendField,

	"http_start":  httpStart,
	"http_wait":   httpWait,
	"http_read":   httpRead,
	"http_close":  httpClose,
	"message_key": messageKey,
	"postpone":    postpone,

	"sql_database": sqlDatabase,
	"sql_run":      sqlRun,
	"sql_read":     sqlRead,

	"compute_run":  computeRun,
	"compute_read": computeRead,

	"job_result":   jobResult,
	"job_progress": jobProgress,
	"job_output":   jobOutput,
	"job_signal":   jobSignal,
	"job_cancel":   jobCancel,

	"workflow_next": workflowNext,
	"workflow_do":   workflowDo,
}

// unitless lists the functions that may be called without a unit of work. Those about a message then report that there is none.
var unitless = map[string]bool{
	"message_count": true, "message_field": true, "message_number": true, "message_property": true, "message_properties": true,
	"message_body": true, "message_json": true, "message_json_offset": true, "fail": true, "log": true, "config": true, "secret": true, "now": true, "random": true,
	"traceparent": true, "message_property_type": true, "compute_run": true, "compute_read": true,
}

// isTelemetry reports whether a function is one of those that need no unit, and that no limit of host calls makes fail an attempt.
func isTelemetry(name string) bool {
	return strings.HasPrefix(name, "span_") || name == "metric_record"
}

// exportFunctions adds every function of version 1 to b.
func exportFunctions(b wazero.HostModuleBuilder) {
	for _, f := range abi.Functions {
		names, params, results := signature(f)
		b.NewFunctionBuilder().
			WithGoModuleFunction(adapt(f, functions[f.Name], unitless[f.Name] || isTelemetry(f.Name)), params, results).
			WithParameterNames(names...).
			Export(f.Name)
	}
}

// adapt wraps f as a wazero host function that counts the call, and rejects it outside a unit unless anywhere is set.
func adapt(is abi.Function, f function, anywhere bool) api.GoModuleFunc {
	wide, calls := is.Result == "i64", 1
	if isTelemetry(is.Name) {
		calls = 0
	}
	if effect, found := stepOnly[is.Name]; found {
		f = insideStep(f, effect)
	}
	return func(ctx context.Context, mod api.Module, stack []uint64) {
		in := instanceOf(ctx)
		in.hostCalls += calls
		if in.hostCalls > in.plugin.opts.Limits.HostCalls {
			panic(errHostCalls)
		}
		if !anywhere && !in.handling() {
			stack[0] = api.EncodeI32(int32(abi.ErrNoUnit))
			return
		}
		n := f(in, args{in: in, mem: mod.Memory(), rest: stack})
		in.holdRecords(0)
		if wide {
			stack[0] = uint64(n)
			return
		}
		if n < 0 {
			in.refused(is.Name, abi.Errno(n))
		}
		stack[0] = uint64(uint32(n))
	}
}

// signature returns what wazero needs to know of the parameters and the result of f.
func signature(f abi.Function) (names []string, params, results []api.ValueType) {
	types := map[string]api.ValueType{"i32": api.ValueTypeI32, "i64": api.ValueTypeI64}
	for _, p := range strings.Fields(f.Params) {
		name, typ, _ := strings.Cut(p, ":")
		names, params = append(names, name), append(params, types[typ])
	}
	return names, params, []api.ValueType{types[f.Result]}
}

// args reads parameters one after the other. The first bad one decides the error, except that a bad pointer always does.
type args struct {
	in   *instance
	mem  api.Memory
	rest []uint64
	err  abi.Errno
}

func (a *args) u32() uint32 {
	v := uint32(a.rest[0])
	a.rest = a.rest[1:]
	return v
}

func (a *args) i64() int64 {
	v := int64(a.rest[0])
	a.rest = a.rest[1:]
	return v
}

// view reads a pointer and a length, and charges for the bytes. The bytes are guest memory: copy them to keep them.
func (a *args) view() []byte {
	b := a.buf()
	a.in.charge(len(b))
	return b
}

// buf reads a pointer and a length of a buffer that the host will write to.
func (a *args) buf() []byte { return a.read(a.u32(), a.u32()) }

func (a *args) read(ptr, n uint32) []byte {
	b, ok := a.mem.Read(ptr, n)
	if !ok {
		a.refuse(abi.ErrFault)
		return nil
	}
	return b
}

// name reads a name, which must be UTF-8 and at most maxText bytes.
func (a *args) name() string {
	b := a.view()
	if len(b) > maxText || !utf8.Valid(b) {
		a.refuse(abi.ErrInvalid)
		return ""
	}
	return string(b)
}

// text reads human-readable text. It keeps at most maxText bytes, redacts secrets and replaces invalid UTF-8.
func (a *args) text() string {
	b := a.buf()
	cut := len(b) > maxText
	b = b[:min(len(b), maxText)]
	a.in.charge(len(b) * (textPrice + a.in.secrets.price()))
	return strings.ToValidUTF8(a.in.secrets.hide(string(b), false, cut), "\uFFFD")
}

// maxText limits human-readable text (reasons, descriptions, errors, span names) and names, in bytes.
const maxText = 64 << 10

// textPrice is the fuel cost of one byte of text, as a number of bytes copied.
const textPrice = 32

func (a *args) refuse(no abi.Errno) {
	if a.err == 0 || no == abi.ErrFault {
		a.err = no
	}
}

// fill returns a value to the guest through its buffer. The result is the value's full length; it is written only if it
// fits.
func fill[T string | []byte](in *instance, buf []byte, value T) int64 {
	if len(value) <= len(buf) {
		copy(buf, value)
		in.charge(len(value))
	}
	return int64(len(value))
}

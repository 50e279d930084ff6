package abi

// Fields of a span, for span_set.
const (
	SpanName         uint32 = 1  // renames it
	SpanKind         uint32 = 2  // internal, server, client, producer or consumer
	SpanError        uint32 = 3  // makes its status Error, with the text as the description
	SpanOK           uint32 = 4  // makes its status Ok, which is final
	SpanActive       uint32 = 5  // makes it the active span
	SpanParent       uint32 = 6  // the traceparent of its parent
	SpanScope        uint32 = 7  // the name of the library that made it
	SpanScopeVersion uint32 = 8  // the version of that library
	SpanStartTime    uint32 = 9  // in Unix nanoseconds
	SpanEndTime      uint32 = 10 // ends it at that time, in Unix nanoseconds
)

// Fields of a span, for span_get.
const (
	SpanTraceparent uint32 = 20 // its W3C context
	SpanTracestate  uint32 = 21 // that of the messages
	SpanBaggage     uint32 = 22 // that of the messages
)

// AttributeArray is added to the type of an array's items: the value is then a value list.
const AttributeArray uint32 = 16

// Instruments, for metric_record.
const (
	MetricCounter       uint32 = 1 // adds a value of 0 or more
	MetricUpDownCounter uint32 = 2 // adds any value
	MetricHistogram     uint32 = 3 // counts the value in a bucket
	MetricGauge         uint32 = 4 // keeps the last value
	MetricObservable    uint32 = 5 // is not supported: the host logs its name
)

// These do the work of span_set through span_start and span_end.
const (
	// ActivateSpan is added to the argument of span_end, for SpanActive.
	ActivateSpan = 1 << 30
	// FailSpanPrefix begins the argument of span_start, for SpanError of the active span.
	FailSpanPrefix = "\x00error:"
)

// AppendAttribute appends to an attribute list: a property list in which the first byte of a name may be the attribute's type.
func AppendAttribute(list []byte, key string, typ uint32, value string) []byte {
	return AppendProperty(list, string(rune(typ))+key, value)
}

// ParseAttributes is ParseProperties for an attribute list.
func ParseAttributes(list []byte, add func(key []byte, typ uint32, value []byte)) bool {
	return ParseProperties(list, func(name, value []byte) {
		if len(name) > 0 && name[0] < ' ' {
			add(name[1:], uint32(name[0]), value)
		} else {
			add(name, PropertyText, value)
		}
	})
}

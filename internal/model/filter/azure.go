package filter

import "time"

// The values that .NET has for a time that is not set, and for no expiry.
var (
	unsetTime = Time(time.Time{})
	endOfTime = Time(time.Date(9999, 12, 31, 23, 59, 59, 999_999_900, time.UTC))
	forever   = Duration(1<<63 - 1)
)

// UseAzureDialect has rules evaluate m as Azure Service Bus does (docs/reference/filters.md lists the differences). number is its sequence number at the topic.
func (m *Message) UseAzureDialect(number int64) {
	m.azure = true
	m.system[DeliveryCount] = Int(1)
	for s, v := range [systems]Value{
		SequenceNumber: Int(number), EnqueuedSequenceNumber: Int(number), ScheduledEnqueueTimeUTC: unsetTime, ExpiresAtUTC: endOfTime, TimeToLive: forever,
	} {
		if m.system[s].absent() {
			m.system[s] = v
		}
	}
}

// compare is the verdict of a comparison in the dialect of m, and false when the operands cannot be compared. Azure follows C#: null is a value
// that equals only itself, and strings have no order.
func (m *Message) compare(by op, a, b Value) (Verdict, bool) {
	a, b = a.beside(b), b.beside(a)
	equality := by == opEqual || by == opNotEqual
	typesDiffer := a.kind != b.kind && (!a.number() || !b.number())
	switch {
	case typesDiffer && !a.absent() && !b.absent():
		return Unknown, false
	case !m.azure || a.kind == KindMissing || b.kind == KindMissing:
	case !equality && (a.kind == KindString || b.kind == KindString):
		return Unknown, false
	case a.kind == KindNull || b.kind == KindNull:
		return verdict(equality && (a.kind == b.kind) == (by == opEqual)), true
	}
	return compare(by, a, b)
}

// unknown reports whether v makes IN and LIKE unknown.
func (m *Message) unknown(v Value) bool {
	return v.kind == KindMissing || v.kind == KindNull && !m.azure
}

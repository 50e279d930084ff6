package tracing

import (
	"crypto/sha256"
	"encoding/binary"
	"math/rand/v2"

	"github.com/cespare/xxhash/v2"
	"go.opentelemetry.io/otel/trace"
)

// ids is the identity of a span.
type ids struct {
	trace trace.TraceID
	span  trace.SpanID
}

// attemptIDs derives the ids of attempt n at the message with that id and number. The trace id is used only if the attempt is a root.
func attemptIDs(namespace, queue, id string, number int64, n int) ids {
	var buf [256]byte
	name := attemptName(buf[:0], namespace, queue, id, number, n)
	i := hashed(name)
	binary.BigEndian.PutUint64(i.trace[8:], xxhash.Sum64(name))
	return i
}

// samplingBits returns only the half of attemptIDs' trace id that decides sampling. That half uses a separate, cheap hash, since every attempt
// needs it.
func samplingBits(namespace, queue, id string, number int64, n int) (half trace.TraceID) {
	var buf [128]byte
	binary.BigEndian.PutUint64(half[8:], xxhash.Sum64(attemptName(buf[:0], namespace, queue, id, number, n)))
	return half
}

// attemptName appends the bytes that uniquely identify an attempt.
func attemptName(b []byte, namespace, queue, id string, number int64, n int) []byte {
	b = append(append(b, namespace...), 0)
	b = append(append(b, queue...), 0)
	b = append(append(b, id...), 0)
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(b, uint64(number)), uint32(n))
}

// childID derives the id of the i-th message that the attempt of sc stages.
func childID(sc trace.SpanContext, i int) trace.SpanID {
	t, s := sc.TraceID(), sc.SpanID()
	b := append(append(make([]byte, 0, 64), t[:]...), s[:]...)
	return markAsStaged(hashed(binary.BigEndian.AppendUint64(b, uint64(i))).span)
}

func hashed(b []byte) (i ids) {
	h := sha256.Sum256(b)
	copy(i.trace[:], h[:16])
	copy(i.span[:], h[16:24])
	if i.span == (trace.SpanID{}) { // the all-zero id is invalid
		i.span[0] = 1
	}
	return i
}

func randomIDs() (i ids) {
	binary.BigEndian.PutUint64(i.trace[:8], rand.Uint64())
	binary.BigEndian.PutUint64(i.trace[8:], rand.Uint64())
	binary.BigEndian.PutUint64(i.span[:], rand.Uint64()|1)
	return i
}

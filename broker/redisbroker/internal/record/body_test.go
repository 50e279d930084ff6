package record

import (
	"bytes"
	"math/rand/v2"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/model"
)

func entryOf(b Body) string {
	return "|" + strconv.Itoa(len(b.Bytes)) + "|||1000|S|" + b.Mark(WithUID("id||", NewUID()))
}

func TestOnlyWorthwhileBodiesAreCompressed(t *testing.T) {
	random := make([]byte, 5000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	for name, c := range map[string]struct {
		body []byte
		want bool
	}{
		"empty": {nil, false}, "small": {make([]byte, MinCompressed-1), false}, "random": {random, false},
		"smallest": {make([]byte, MinCompressed), true}, "beyond the window": {bytes.Repeat(random, 500), true},
	} {
		b := Compress(c.body)
		m, ok := decode("1-0", entryOf(b), b.Bytes)
		if b.IsCompressed() != c.want || !ok || !bytes.Equal(m.Body, c.body) || m.Properties != nil {
			t.Errorf("%s: compressed %t, decoded %t to %d bytes with %v", name, b.IsCompressed(), ok, len(m.Body), m.Properties)
		}
		if head, _ := DecodeHead("1-0", entryOf(b)); head.Size() != len(c.body) {
			t.Errorf("%s: its header alone has the size %d, want %d", name, head.Size(), len(c.body))
		}
	}
}

// Release 0.1 stored any property name, so the mark must be safe without the check for reserved names.
func TestPropertiesCannotForgeTheMark(t *testing.T) {
	frame := Compress(make([]byte, 1000)).Bytes
	out := broker.Outgoing{Properties: map[string]string{compressedMark: "1000", "a": "&" + compressedMark + "=1000"}}
	m, ok := decode("1-0", "|"+strconv.Itoa(len(frame))+"|||1000|S|"+RestOf(&out, "id"), frame)
	if !ok || !bytes.Equal(m.Body, frame) || len(m.Properties) != 2 {
		t.Errorf("decoded %t to %d bytes with %v", ok, len(m.Body), m.Properties)
	}
}

func TestDecompressionIsBounded(t *testing.T) {
	small, large := Compress(make([]byte, 1000)), Compress(make([]byte, 32<<20))
	decode("1-0", entryOf(small), small.Bytes) // starts the decoder
	for name, b := range map[string]Body{
		"a frame larger than its mark":  {large.Bytes, "1000"},
		"a mark larger than its frame":  {small.Bytes, "400000000"},
		"a size that no frame can hold": {[]byte("\x28\xb5\x2f\xfd\xa0\x00\x00\x00\x10\x0b\x00\x00x"), "268435456"},
		"a second frame":                {append(bytes.Clone(small.Bytes), large.Bytes...), "1000"},
		"a cut frame":                   {small.Bytes[:len(small.Bytes)-1], "1000"},
		"a mark that is no number":      {small.Bytes, "1e3"},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		m, ok := decode("1-0", entryOf(b), b.Bytes)
		runtime.ReadMemStats(&after)
		if ok || !bytes.Equal(m.Body, b.Bytes) || !strings.Contains(m.Properties[model.PropertyCorruptBody], "cannot be decompressed") {
			t.Errorf("%s: decoded %t to %d bytes with %v", name, ok, len(m.Body), m.Properties)
		}
		if n := after.TotalAlloc - before.TotalAlloc; n > 1<<20 {
			t.Errorf("%s: %d bytes were allocated", name, n)
		}
	}
}

func TestAHeaderAloneAllocatesNoBody(t *testing.T) {
	const size = 1 << 50 // allocating it would panic
	if m, ok := DecodeHead("1-0", "|"+strconv.Itoa(size)+"|||1000|S|id||"); !ok || m.Body != nil || m.Omitted != size {
		t.Errorf("decoded %t with the size %d", ok, m.Omitted)
	}
}

func TestOnlyADamagedSizeIsCapped(t *testing.T) {
	intact := Compress(make([]byte, 5000))
	for want, b := range map[int]Body{5000: intact, 1000: {intact.Bytes, "400000000"}, 700: {intact.Bytes, "700"}, 2000: {Bytes: make([]byte, 2000)}} {
		if got := b.CapDamagedSize(1000); got.Size() != want || got.IsCompressed() != b.IsCompressed() {
			t.Errorf("the mark %q became %q, want the size %d", b.size, got.size, want)
		}
	}
}

func FuzzCompressedBody(f *testing.F) {
	f.Add(Compress(bytes.Repeat([]byte("parley "), 100)).Bytes, uint16(700))
	f.Fuzz(func(t *testing.T, frame []byte, size uint16) {
		b := Body{frame, strconv.Itoa(int(size))}
		m, ok := decode("1-0", entryOf(b), frame)
		if m.Size() != b.Size() || ok && m.Omitted != 0 || !ok && !bytes.Equal(m.Body, frame) {
			t.Fatalf("decoded %t to %d bytes and the size %d, want the size %d", ok, len(m.Body), m.Size(), b.Size())
		}
	})
}

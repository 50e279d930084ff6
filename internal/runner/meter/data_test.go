package meter_test

import (
	"bytes"
	"testing"

	"parley/internal/runner/meter"
)

// dataSection has one segment for each place, of two bytes.
func dataSection(places ...byte) []byte {
	s := []byte{byte(len(places))}
	for _, at := range places {
		s = append(s, 0, 0x41, at, 0x0b, 2, 'x', at)
	}
	return append([]byte{11, byte(len(s))}, s...)
}

// TestDataThatDependsOnItsOrderStays: data is joined only where nobody can tell.
func TestDataThatDependsOnItsOrderStays(t *testing.T) {
	const header = "\x00asm\x01\x00\x00\x00"
	const own, imported = "\x05\x03\x01\x00\x01", "\x02\x08\x01\x01m\x01m\x02\x00\x01"
	apart := dataSection(20, 10)
	joined := []byte{11, 18, 1, 0, 0x41, 10, 0x0b, 12, 'x', 10, 0, 0, 0, 0, 0, 0, 0, 0, 'x', 20}
	formula := []byte{11, 10, 1, 0, 0x41, 1, 0x41, 1, 0x6a, 0x0b, 1, 'x'}
	passive := append([]byte{11, 68, 1, 1, 0x41, 10, 0x0b, 62}, make([]byte, 62)...) // its 65 bytes begin like the place of a segment
	for name, c := range map[string]struct {
		before string
		data   []byte
		want   []byte
	}{
		"own memory":         {own, apart, joined},
		"overlapping":        {own, dataSection(11, 10), dataSection(11, 10)},
		"imported memory":    {imported, apart, apart},
		"known by number":    {own + "\x0c\x01\x02", apart, apart},
		"passive":            {own, passive, passive},
		"place is a formula": {own, formula, formula},
	} {
		got, err := meter.Rewrite(append([]byte(header+c.before), c.data...), meter.Options{})
		if err != nil || !bytes.HasSuffix(got.Bytes, c.want) {
			t.Errorf("%s: %x does not end in %x: %v", name, got.Bytes, c.want, err)
		}
	}
}

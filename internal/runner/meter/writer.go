package meter

import "encoding/binary"

// writer writes a module that is mostly a copy of another: it copies the source up to where something changes.
type writer struct {
	source []byte
	out    []byte
	mark   int // the source is copied up to here
}

// copyTo copies the original up to pos.
func (w *writer) copyTo(pos int) {
	w.out = append(w.out, w.source[w.mark:pos]...)
	w.mark = pos
}

// replace copies the original up to start and writes index instead of what is there up to end.
func (w *writer) replace(start, end int, index uint32) {
	w.copyTo(start)
	w.u32(index)
	w.mark = end
}

func (w *writer) add(b ...byte) { w.out = append(w.out, b...) }

func (w *writer) string(s string) {
	w.u32(uint32(len(s)))
	w.out = append(w.out, s...)
}

func (w *writer) u32(v uint32) { w.out = binary.AppendUvarint(w.out, uint64(v)) }

func (w *writer) s64(v int64) {
	for {
		b := byte(v & 0x7f)
		v >>= 7
		if v == 0 && b&0x40 == 0 || v == -1 && b&0x40 != 0 {
			w.add(b)
			return
		}
		w.add(b | 0x80)
	}
}

// sized writes what f writes, with its length in front.
func (w *writer) sized(f func()) {
	start := len(w.out)
	w.add(0, 0, 0, 0, 0)
	f()
	content := w.out[start+binary.MaxVarintLen32:]
	n := binary.PutUvarint(w.out[start:], uint64(len(content)))
	copy(w.out[start+n:], content)
	w.out = w.out[:start+n+len(content)]
}

func (w *writer) code(s string) { w.out = append(w.out, s...) }

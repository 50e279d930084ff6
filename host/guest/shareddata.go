package guest

import (
	"bytes"
	"math"
	"os"

	"parley/internal/runner/meter"
)

const (
	// minSharedData is the least data for which a mapping pays off.
	minSharedData = 128 << 10
	// maxDataSpread bounds the address range of shared data as a multiple of its bytes, because the gaps take memory too.
	maxDataSpread = 4
)

// sharedData is the pages that a module's data segments fill, in a sealed file. Instances map it copy-on-write, so each pays only for the pages
// that it writes.
type sharedData struct {
	file  *os.File // nil: instances copy pages
	at    int      // address in linear memory
	pages []byte   // read-only mapping of file
}

// shareData moves the data segments of m out of m.Bytes, since the runtime would copy them into every instance. It returns nil and leaves m alone
// if the module or the system is not suitable.
func shareData(m *meter.Module) *sharedData {
	without, segments := cutData(m.Bytes)
	start, end, size := int64(math.MaxInt64), int64(0), int64(0)
	for _, s := range segments {
		start, end, size = min(start, s.at), max(end, s.at+int64(len(s.content))), size+int64(len(s.content))
	}
	page := int64(os.Getpagesize())
	start, end = start/page*page, (end+page-1)/page*page
	if size < minSharedData || end-start > maxDataSpread*size || end > int64(m.Memories[0].Min)*pageSize { // the runtime reports data out of bounds
		return nil
	}
	content := make([]byte, end-start)
	for _, s := range segments {
		copy(content[s.at-start:], s.content)
	}
	file, pages, err := sealedFile(content)
	if err != nil {
		return nil
	}
	m.Bytes = without
	return &sharedData{file, int(start), pages}
}

// size is the memory that the data takes once per module. d may be nil.
func (d *sharedData) size() int {
	if d == nil {
		return 0
	}
	return len(d.pages)
}

// end is the address after the data. d may be nil.
func (d *sharedData) end() uint64 {
	if d == nil {
		return 0
	}
	return uint64(d.at + len(d.pages))
}

// fill puts the data into a new reservation. d may be nil.
func (d *sharedData) fill(memory []byte) {
	if d != nil && (d.file == nil || !mapPrivate(d.file, memory[d.at:][:len(d.pages)])) {
		copy(memory[d.at:], d.pages)
	}
}

// reset gives a used memory its initial content: zeroes and the data. d may be nil.
func (d *sharedData) reset(memory []byte) {
	if d == nil {
		clear(memory)
		return
	}
	clear(memory[:d.at])
	clear(memory[d.at+len(d.pages):])
	for at, size := 0, os.Getpagesize(); at < len(d.pages); at += size {
		// Writing an unchanged page would unshare it.
		if page, initial := memory[d.at+at:][:size], d.pages[at:][:size]; !bytes.Equal(page, initial) {
			copy(page, initial)
		}
	}
}

// close frees the data once no instance maps it. d may be nil.
func (d *sharedData) close() {
	if d != nil {
		release(d.pages)
		_ = d.file.Close() // nothing is left to write
	}
}

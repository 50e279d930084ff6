package guest

import (
	"context"
	"encoding/binary"
	"reflect"
	"slices"
	"sync"
	"unicode/utf8"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
)

// A module is compiled without the content of its passive data segments, and each instance gets that content before any of its code runs. Modules
// that differ only there share compiled code. That is true of TypeScript plugins, whose script is such a segment.

// dataSegments returns the data segments of an instance, which memory.init reads. wazero has no API for them. The result is nil if its
// implementation has changed.
func dataSegments(m api.Module) *[][]byte {
	v := reflect.ValueOf(m)
	if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
		return nil
	}
	field := v.Elem().FieldByName("DataInstances")
	if !field.IsValid() {
		return nil
	}
	segments, _ := field.Addr().Interface().(*[][]byte)
	return segments
}

// canAttachData reports whether dataSegments works. A program that embeds a host may link a later wazero; modules are then compiled whole.
var canAttachData = sync.OnceValue(func() bool {
	ctx := context.Background()
	r := wazero.NewRuntimeWithConfig(ctx, wazero.NewRuntimeConfigInterpreter())
	defer r.Close(ctx)
	m, err := r.Instantiate(ctx, []byte("\x00asm\x01\x00\x00\x00"))
	return err == nil && dataSegments(m) != nil
})

// attachData gives a new instance the passive segments. Instances share the bytes, which no instruction can change.
func (g *program) attachData(m api.Module) {
	if len(g.passiveData) == 0 {
		return
	}
	segments := *dataSegments(m)
	for index, content := range g.passiveData {
		segments[index] = content
	}
}

// minMappedSegment keeps the payloads of small plugins from using up the process's mappings.
const minMappedSegment = 1 << 20

// mapLargeSegments moves large passive segments out of the Go heap, where the collector would allow as much garbage again. It returns the bytes
// that stay.
func (g *program) mapLargeSegments() (inHeap int64) {
	for index, content := range g.passiveData {
		if len(content) >= minMappedSegment {
			if mapped, ok := reserve(uint64(len(content))); ok {
				copy(mapped, content)
				g.passiveData[index], g.mapped = mapped, append(g.mapped, mapped)
				continue
			}
		}
		inHeap += int64(len(content))
	}
	return inHeap
}

// maxPassiveSegments is as many as the meter detaches.
const maxPassiveSegments = 64

// cutPassiveData splits an unchecked module into copies of its passive segments, and the parts of a module without their content and without the custom
// sections that the meter drops. There are no segments if the module is malformed or unusual.
func cutPassiveData(wasm []byte) (rest [][]byte, passiveData map[int][]byte) {
	r, hasDataCount := &wasmReader{rest: wasm}, false
	rest = append(rest, r.next(8))
	for len(r.rest) > 0 {
		before := r.rest
		id, content := r.byte(), &wasmReader{rest: r.sized()}
		section := [][]byte{r.readSince(before)}
		switch id {
		case customSection:
			name := content.sized()
			if content.failed || !utf8.Valid(name) {
				return nil, nil
			}
			if string(name) != "name" {
				continue
			}
		case dataCountSection:
			hasDataCount = true
		case dataSection:
			if !hasDataCount { // no instruction can read a segment
				return nil, nil
			}
			if section, passiveData = cutPassiveSegments(content); section == nil {
				return nil, nil
			}
		}
		if rest = append(rest, section...); r.failed || len(rest) > maxParts {
			return nil, nil
		}
	}
	if r.failed {
		return nil, nil
	}
	return rest, passiveData
}

// maxParts is more than a valid module with one name section needs. It bounds the memory for one of a million empty sections.
const maxParts = 2*maxPassiveSegments + 32

// cutPassiveSegments reads the content of a data section, and returns the parts of a whole one.
func cutPassiveSegments(r *wasmReader) (section [][]byte, passiveData map[int][]byte) {
	const active, passive = 0, 1
	passiveData = map[int][]byte{}
	uncopied := r.rest
	for i, count := 0, r.u32(); i < int(count) && !r.failed; i++ {
		switch flags := r.u32(); {
		case flags == passive && len(passiveData) < maxPassiveSegments:
			section = append(section, r.readSince(uncopied), []byte{0})
			passiveData[i] = slices.Clone(r.sized())
			uncopied = r.rest
		case flags == active && r.byte() == opI32Const:
			if r.u32(); r.byte() != opEnd {
				return nil, nil
			}
			r.sized()
		default:
			return nil, nil
		}
	}
	if r.failed {
		return nil, nil
	}
	section = append(section, uncopied)
	size := 0
	for _, part := range section {
		size += len(part)
	}
	return slices.Insert(section, 0, binary.AppendUvarint([]byte{dataSection}, uint64(size))), passiveData
}

package guest

import (
	"context"
	"reflect"
	"sync"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
)

// A module is compiled without the content of its passive data segments, and each instance gets that content before any of its code runs. Modules
// that differ only there share an entry of the compile cache. That is true of TypeScript plugins, whose script is such a segment.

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
	if len(g.module.PassiveData) == 0 {
		return
	}
	segments := *dataSegments(m)
	for index, content := range g.module.PassiveData {
		segments[index] = content
	}
}

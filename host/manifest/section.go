package manifest

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"unicode/utf8"

	"parley/broker"
)

// Section is the name of the custom section that holds the manifest.
const Section = "parley.manifest"

// header begins every core module.
var header = []byte("\x00asm\x01\x00\x00\x00")

// Embed returns the module with m in it, in place of one that it may have. The
// error is ErrInvalid for what is no WebAssembly module. The same module and
// manifest give the same bytes.
func Embed(module []byte, m *Manifest) ([]byte, error) {
	var text bytes.Buffer
	enc := json.NewEncoder(&text)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(m); err != nil {
		return nil, fmt.Errorf("manifest of %s: %w", m.Name, err)
	}
	out := make([]byte, 0, len(module)+text.Len()+len(Section)+16)
	out = append(out, header...)
	whole := sections(module, func(section, content []byte) {
		if content == nil {
			out = append(out, section...)
		}
	})
	if !whole {
		return nil, broker.ErrInvalid.With("cannot add a manifest: the file is not a complete WebAssembly module")
	}
	content := binary.AppendUvarint(nil, uint64(len(Section)))
	content = append(append(content, Section...), escaped(bytes.TrimSpace(text.Bytes()))...)
	out = binary.AppendUvarint(append(out, 0), uint64(len(content)))
	return append(out, content...), nil
}

// escaped is JSON without the control characters that JSON may have as they are and
// YAML may not: Of reads it as that.
func escaped(text []byte) []byte {
	out := make([]byte, 0, len(text))
	for _, r := range string(text) {
		if r >= 0x7f && r < 0xa0 {
			out = fmt.Appendf(out, `\u%04x`, r)
			continue
		}
		out = utf8.AppendRune(out, r)
	}
	return out
}

// Of returns the manifest of a module, nil for a module that has none and for
// what is no module: whoever loads that says what is wrong with it. The error is
// ErrInvalid for a manifest that this version cannot read.
func Of(module []byte) (*Manifest, error) {
	var text []byte
	if sections(module, func(_, content []byte) {
		if content != nil {
			text = content
		}
	}); text == nil {
		return nil, nil
	}
	var version struct {
		ABI int `json:"abi"`
	}
	if err := json.Unmarshal(text, &version); err != nil {
		return nil, broker.ErrInvalid.With("the manifest of the module is not valid JSON (%v): rebuild the module", err)
	}
	if version.ABI != ABI { // its keys may be others
		return nil, otherABI(version.ABI)
	}
	return Parse("manifest of the module", text)
}

// sections calls each with every section of a module, and with the content of
// those that hold a manifest, else nil. It reports whether it came to the end.
func sections(module []byte, each func(section, content []byte)) (whole bool) {
	rest, ok := bytes.CutPrefix(module, header)
	for ok && len(rest) > 0 {
		size, n := binary.Uvarint(rest[1:])
		if n <= 0 || size > uint64(len(rest)-1-n) {
			return false
		}
		end := 1 + n + int(size)
		var content []byte
		if rest[0] == 0 {
			content = manifestIn(rest[1+n : end])
		}
		each(rest[:end], content)
		rest = rest[end:]
	}
	return ok
}

// manifestIn is the content of a custom section if that holds a manifest, else nil.
func manifestIn(section []byte) []byte {
	size, n := binary.Uvarint(section)
	if n <= 0 || size != uint64(len(Section)) {
		return nil
	}
	text, ok := bytes.CutPrefix(section[n:], []byte(Section))
	if !ok {
		return nil
	}
	return append([]byte{}, text...)
}

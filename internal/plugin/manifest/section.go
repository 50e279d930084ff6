package manifest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"unicode/utf8"

	"parley/broker"
	"parley/internal/runner/packed"
)

// Section is the name of the custom section that holds the manifest.
const Section = "parley.manifest"

// Embed returns module with m embedded, replacing any earlier manifest. It returns ErrInvalid if module is not
// WebAssembly. The same module and manifest give the same bytes.
func Embed(module []byte, m *Manifest) ([]byte, error) {
	var text bytes.Buffer
	enc := json.NewEncoder(&text)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(m); err != nil {
		return nil, fmt.Errorf("manifest of %s: %w", m.Name, err)
	}
	out, whole := packed.WithSection(module, Section, escaped(bytes.TrimSpace(text.Bytes())))
	if !whole {
		return nil, broker.ErrInvalid.With("cannot add a manifest: the file is not a complete WebAssembly module")
	}
	return out, nil
}

// escaped escapes the control characters that JSON allows raw but YAML does not, since Of parses the JSON as YAML.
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

// Of returns a module's manifest. It returns nil if there is none or module is not WebAssembly, which the loader
// reports. It returns ErrInvalid for a manifest that this version cannot read.
func Of(module []byte) (*Manifest, error) {
	text := packed.Section(module, Section)
	if text == nil {
		return nil, nil
	}
	var version struct {
		ABI int `json:"abi"`
	}
	if err := json.Unmarshal(text, &version); err != nil {
		return nil, broker.ErrInvalid.With("the manifest of the module is not valid JSON (%v): rebuild the module", err)
	}
	if version.ABI != ABI { // another ABI may have other keys
		return nil, otherABI(version.ABI)
	}
	return Parse("manifest of the module", text)
}

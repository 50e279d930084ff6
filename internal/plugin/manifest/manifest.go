package manifest

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"parley/broker"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/runner/packed"
)

// File is the name of the file in a plugin's folder.
const File = "plugin.yaml"

// ABI is the version of the ABI that this binary has; see docs/reference/abi.md.
const ABI = 1

// Manifest is a plugin's declaration of itself. An absent key requests nothing and restricts nothing.
type Manifest struct {
	Name         string             `yaml:"name" json:"name"`                          // required
	ABI          int                `yaml:"abi" json:"abi"`                            // defaults to ABI
	Queues       []string           `yaml:"queues" json:"queues,omitempty"`            // queues that it can handle; nil: any
	Types        []string           `yaml:"types" json:"types,omitempty"`              // message types that it can handle; nil: any
	Capabilities []string           `yaml:"capabilities" json:"capabilities,omitzero"` // all that it may do; nil: the default capabilities
	Limits       config.Limits      `yaml:"limits" json:"limits,omitzero"`             // the limits that an attempt needs
	Config       map[string]Setting `yaml:"config" json:"config,omitzero"`             // the config keys that it reads; nil: any

	Files  []string `yaml:"files" json:"files,omitempty"` // files, folders and patterns that the build packs into the module
	Module string   `yaml:"module" json:"-"`              // a prebuilt module, which the build uses instead of compiling the folder
}

// Parse reads and checks the text of a plugin.yaml. name prefixes errors, which are ErrInvalid with the line.
func Parse(name string, text []byte) (*Manifest, error) {
	m := &Manifest{ABI: ABI}
	d, err := config.Decode(name, text, m)
	if err != nil {
		return nil, err
	}
	if err := m.check(d); err != nil {
		return nil, err
	}
	return m, nil
}

// check rejects what no host could grant.
func (m *Manifest) check(d config.Document) error {
	if m.Name == "" {
		return d.Refuse(fmt.Errorf("name is missing: set it to the plugin's name"))
	}
	if err := model.CheckTypeName("plugin", m.Name); err != nil {
		return d.Refuse(err, "name")
	}
	if m.ABI != ABI {
		return d.Refuse(otherABI(m.ABI), "abi")
	}
	for i, q := range m.Queues {
		if q == "" {
			return d.Refuse(fmt.Errorf("queues has an empty name; remove it"), "queues", i)
		}
	}
	for i, t := range m.Types {
		if err := model.CheckTypeName("message type", t); err != nil {
			return d.Refuse(err, "types", i)
		}
	}
	for i, c := range m.Capabilities {
		if err := config.CheckCapability(c); err != nil && c != AnyHTTP {
			return d.Refuse(err, "capabilities", i)
		}
		if strings.HasPrefix(c, string(guest.SecretOf)) && strings.HasSuffix(c, "*") {
			return d.Refuse(fmt.Errorf("%s: name each secret", c), "capabilities", i)
		}
	}
	for i, pattern := range m.Files {
		if err := packed.CheckPattern(pattern); err != nil {
			return d.Refuse(fmt.Errorf("files: %w", err), "files", i)
		}
	}
	if err := d.CheckLimits(&m.Limits, "limits"); err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(m.Config)) {
		s := m.Config[key]
		if err := s.check(key); err != nil {
			return d.Refuse(err, "config", key)
		}
		m.Config[key] = s
	}
	return nil
}

// otherABI rejects a module for another version of the ABI.
func otherABI(version int) error {
	remedy := "update Parley"
	if version < ABI {
		remedy = "build it with an SDK of this version"
	}
	return broker.ErrInvalid.With("the plugin needs ABI version %d, but this parley supports version %d: %s", version, ABI, remedy)
}

// named reports whether name matches one of patterns: exactly, or by prefix if the pattern ends with *.
func named(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool {
		start, many := strings.CutSuffix(p, "*")
		return p == name || many && strings.HasPrefix(name, start)
	})
}

// secrets are the names of the secrets that the plugin asks for.
func (m *Manifest) secrets() []string {
	var names []string
	for _, c := range m.Capabilities {
		if name, ok := strings.CutPrefix(c, string(guest.SecretOf)); ok {
			names = append(names, name)
		}
	}
	return names
}

package term

import (
	"parley/api"
	"parley/internal/plugin/manifest"
)

// InspectJSON is plugin inspect.
type InspectJSON struct {
	SHA256  string           `json:"sha256"`
	Bytes   int              `json:"bytes"`
	Kind    string           `json:"kind"` // handler or command
	Memory  MemoryJSON       `json:"memory"`
	Imports []ImportJSON     `json:"imports"`
	Exports []ExportJSON     `json:"exports"`
	Limits  api.PluginLimits `json:"limits"`
	Needs   []string         `json:"needs_capabilities"`

	Manifest *manifest.Manifest `json:"manifest"` // null for a module without one
}

// MemoryJSON is the initial and the maximum size of a module's memory.
type MemoryJSON struct {
	MinBytes int64 `json:"min_bytes"`
	MaxBytes int64 `json:"max_bytes"`
}

// ImportJSON is one import of a module.
type ImportJSON struct {
	Module string `json:"module"`
	Name   string `json:"name"`
	Kind   string `json:"kind"`
}

// ExportJSON is one export of a module.
type ExportJSON struct {
	Name string `json:"name"`
	Kind string `json:"kind"`
}

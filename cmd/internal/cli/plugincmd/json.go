package plugincmd

import (
	"parley/api"
	"parley/host/guest"
	"parley/internal/plugin/cases"
	"parley/internal/plugin/deploy"
	"parley/internal/plugin/manifest"
)

// CaseJSON is one line of plugin test.
type CaseJSON struct {
	File        string           `json:"file"`
	Line        int              `json:"file_line"`
	Case        string           `json:"case"`
	Holds       bool             `json:"holds"`
	Differences []CaseDifference `json:"fields"`         // that differ
	Logs        []string         `json:"logs,omitempty"` // of the handler, when it does not hold
}

// CaseDifference is a field in which a case does not end as it wants.
type CaseDifference struct {
	Step  int    `json:"step_number"` // from 1
	Line  int    `json:"file_line"`
	Field string `json:"field"`
	Want  string `json:"want"`
	Got   string `json:"got"`
}

// UpdatedJSON is plugin test --update.
type UpdatedJSON struct {
	File string `json:"file"`
}

// newCaseJSON is how a case ended.
func newCaseJSON(f *cases.File, r *cases.Result) CaseJSON {
	j := CaseJSON{File: f.Path(), Line: f.Line(r.Case), Case: r.Case.Name, Holds: len(r.Differences) == 0, Differences: []CaseDifference{}}
	for _, d := range r.Differences {
		j.Differences = append(j.Differences, CaseDifference(d))
	}
	if !j.Holds {
		for i := range r.Steps {
			j.Logs = append(j.Logs, r.Steps[i].Logs...)
		}
	}
	return j
}

// NewPluginJSON is plugin new.
type NewPluginJSON struct {
	Plugin   string   `json:"plugin"`
	Language string   `json:"language"`
	Folder   string   `json:"folder"`
	Files    []string `json:"files"` // without those of the SDK
}

// SDKJSON is plugin sdk.
type SDKJSON struct {
	Folder   string   `json:"folder"`
	Language string   `json:"language"`
	Files    []string `json:"files"` // that were another text before, or were not there
}

// BuiltJSON is plugin build.
type BuiltJSON struct {
	Module string `json:"module"`
	SHA256 string `json:"sha256"`
	Bytes  int    `json:"bytes"`
}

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

const wasmPage = 64 << 10

// NewInspectJSON counts memory in bytes, where WebAssembly counts pages.
func NewInspectJSON(i *guest.Info) InspectJSON {
	j := InspectJSON{
		SHA256: i.Digest, Bytes: i.Size, Kind: "handler",
		Memory:  MemoryJSON{MinBytes: int64(i.Memory.Min) * wasmPage, MaxBytes: int64(i.Memory.Max) * wasmPage},
		Imports: []ImportJSON{}, Exports: []ExportJSON{}, Needs: []string{},
		Limits: deploy.Limits(i),
	}
	for _, c := range i.Needs {
		j.Needs = append(j.Needs, string(c))
	}
	if i.Command {
		j.Kind = "command"
	}
	for _, f := range i.Imports {
		j.Imports = append(j.Imports, ImportJSON{Module: f.Module, Name: f.Name, Kind: f.Kind.String()})
	}
	for _, f := range i.Exports {
		j.Exports = append(j.Exports, ExportJSON{Name: f.Name, Kind: f.Kind.String()})
	}
	return j
}

// PulledJSON is plugin pull.
type PulledJSON struct {
	Reference  string `json:"reference"` // of the artifact, with its digest
	Module     string `json:"module"`
	SHA256     string `json:"sha256"`
	Bytes      int    `json:"bytes"`
	Signatures int    `json:"signatures"`
}

// SignedJSON is plugin sign and plugin verify.
type SignedJSON struct {
	Module string `json:"module"`
	SHA256 string `json:"sha256"`
	Key    string `json:"key"`
}

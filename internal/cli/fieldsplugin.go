package cli

import (
	"parley/api"
	"parley/host/deploy"
	"parley/host/guest"
	"parley/host/manifest"
)

// newPluginJSON is plugin new.
type newPluginJSON struct {
	Plugin   string   `json:"plugin"`
	Language string   `json:"language"`
	Folder   string   `json:"folder"`
	Files    []string `json:"files"` // without those of the SDK
}

// sdkJSON is plugin sdk.
type sdkJSON struct {
	Folder   string   `json:"folder"`
	Language string   `json:"language"`
	Files    []string `json:"files"` // that were another text before, or were not there
}

// builtJSON is plugin build.
type builtJSON struct {
	Module string `json:"module"`
	SHA256 string `json:"sha256"`
	Bytes  int    `json:"bytes"`
}

// inspectJSON is plugin inspect.
type inspectJSON struct {
	SHA256  string           `json:"sha256"`
	Bytes   int              `json:"bytes"`
	Kind    string           `json:"kind"` // handler or command
	Memory  memoryJSON       `json:"memory"`
	Imports []importJSON     `json:"imports"`
	Exports []exportJSON     `json:"exports"`
	Limits  api.PluginLimits `json:"limits"`
	Needs   []string         `json:"needs_capabilities"`

	Manifest *manifest.Manifest `json:"manifest"` // null for a module without one
}

type memoryJSON struct {
	MinBytes int64 `json:"min_bytes"`
	MaxBytes int64 `json:"max_bytes"`
}

type importJSON struct {
	Module string `json:"module"`
	Name   string `json:"name"`
	Kind   string `json:"kind"`
}

type exportJSON struct {
	Name string `json:"name"`
	Kind string `json:"kind"`
}

const wasmPage = 64 << 10

// newInspectJSON counts memory in bytes, where WebAssembly counts pages.
func newInspectJSON(i *guest.Info) inspectJSON {
	j := inspectJSON{
		SHA256: i.Digest, Bytes: i.Size, Kind: "handler",
		Memory:  memoryJSON{int64(i.Memory.Min) * wasmPage, int64(i.Memory.Max) * wasmPage},
		Imports: []importJSON{}, Exports: []exportJSON{}, Needs: []string{},
		Limits: deploy.Limits(i),
	}
	for _, c := range i.Needs {
		j.Needs = append(j.Needs, string(c))
	}
	if i.Command {
		j.Kind = "command"
	}
	for _, f := range i.Imports {
		j.Imports = append(j.Imports, importJSON{f.Module, f.Name, f.Kind.String()})
	}
	for _, f := range i.Exports {
		j.Exports = append(j.Exports, exportJSON{f.Name, f.Kind.String()})
	}
	return j
}

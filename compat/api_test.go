//go:build compat

package compat

import (
	"go/token"
	"go/types"
	"reflect"
	"regexp"
	"strings"
	"sync"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

var loadedPackages sync.Map // by build

// packagesOf returns the packages of a build that another module can import, by path.
func packagesOf(t *testing.T, b *build) map[string]*types.Package {
	need(t, b.binary) // compiles most of them, once
	dir := need(t, b.source)
	load, _ := loadedPackages.LoadOrStore(b, sync.OnceValues(func() ([]*packages.Package, error) {
		return loadPublicPackages(dir)
	}))
	loaded, err := load.(func() ([]*packages.Package, error))()
	check(t, err)
	public := map[string]*types.Package{}
	for _, p := range loaded {
		if len(p.Errors) > 0 {
			t.Fatalf("%s of %s: %v", p.PkgPath, b.name, p.Errors)
		}
		public[p.PkgPath] = p.Types
	}
	return public
}

// loadPublicPackages lists the names first, because loading a package's types compiles it.
func loadPublicPackages(dir string) ([]*packages.Package, error) {
	config := &packages.Config{Dir: dir, Mode: packages.NeedName, BuildFlags: []string{"-buildvcs=false"}}
	all, err := packages.Load(config, "./...")
	if err != nil {
		return nil, err
	}
	var public []string
	for _, p := range all {
		if p.Name != "main" && !strings.Contains(p.PkgPath+"/", "/internal/") {
			public = append(public, p.PkgPath)
		}
	}
	config.Mode |= packages.NeedTypes
	return packages.Load(config, public...)
}

func TestGoAPI(t *testing.T) {
	eachRelease(t, func(t *testing.T, old *build) {
		var breaks []string
		now, released := packagesOf(t, current), packagesOf(t, old)
		for path, was := range released {
			if now[path] == nil {
				breaks = append(breaks, path+": removed")
				continue
			}
			home := now[path]
			if moved := now[newPaths.Replace(path)]; moved != home && released[newPaths.Replace(path)] == nil { // apidiff does not follow an alias into another package
				breaks, home = append(breaks, wrongAliases(was, home, moved)...), moved
			}
			for _, c := range apidiff.Changes(was, home).Changes {
				if !c.Compatible && !onlyMoved(c.Message) && !((path == "parley/sdk/abi" || path == "parley/host/postgres") && grew(c.Message)) {
					breaks = append(breaks, path+" "+c.Message)
				}
			}
		}
		wantOnlyKnownBreaks(t, old, "go", breaks)
	})
}

// newPaths maps the packages that have moved to their new homes. The old paths have aliases.
var newPaths = strings.NewReplacer(
	"parley/cmd/runtime/cases", "parley/host/cases", "parley/cmd/runtime/config", "parley/host/config", "parley/cmd/runtime/health", "parley/server/health",
	"parley/cmd/runtime/manifest", "parley/host/manifest", "parley/cmd/runtime/pluginbuild", "parley/host/pluginbuild",
	"parley/cmd/runtime/registry", "parley/host/registry", "parley/cmd/runtime/signature", "parley/host/signature",
)

// wrongAliases returns the released names that the old path lacks, or that differ there from the moved package.
func wrongAliases(released, aliases, moved *types.Package) (wrong []string) {
	for _, name := range released.Scope().Names() {
		alias, target := aliases.Scope().Lookup(name), moved.Scope().Lookup(name)
		if !token.IsExported(name) || target == nil { // apidiff reports a missing target
			continue
		}
		_, isFunc := target.(*types.Func)
		_, isVar := alias.(*types.Var)
		sameKind := reflect.TypeOf(alias) == reflect.TypeOf(target) || isFunc && isVar // apidiff allows that too
		if !sameKind || !types.Identical(alias.Type(), target.Type()) {
			wrong = append(wrong, released.Path()+" "+name+": no alias of the same kind and type")
		}
	}
	return wrong
}

// onlyMoved reports whether a message of apidiff only says that a type of another package has its new path.
func onlyMoved(message string) bool {
	_, change, _ := strings.Cut(message, ": changed from ")
	from, to, found := strings.Cut(change, " to ")
	return found && from != to && newPaths.Replace(from) == to
}

var resized = regexp.MustCompile(`^(?:\w+: changed from \[|(?:Errnos|SchemaVersion): value changed from )(\d+)(\S*) to \[?(\d+)(\S*)$`)

// grew reports whether a message of apidiff only says that a table got longer or a count greater.
func grew(message string) bool {
	m := resized.FindStringSubmatch(message)
	return m != nil && m[2] == m[4] && (len(m[3]) > len(m[1]) || len(m[3]) == len(m[1]) && m[3] > m[1])
}

func TestGrew(t *testing.T) {
	for message, want := range map[string]bool{
		"Functions: changed from [9]Function to [10]Function": true,
		"Functions: changed from [10]Function to [9]Function": false,
		"Functions: changed from [9]Function to [10]string":   false,
		"Errnos: value changed from 17 to 18":                 true,
		"FieldBody: value changed from 1 to 2":                false,
	} {
		if grew(message) != want {
			t.Errorf("%s: want %v", message, want)
		}
	}
}

// TestConfigKeys compares the keys of every YAML file that users write: config, manifest and plugin test cases.
func TestConfigKeys(t *testing.T) {
	compareNames(t, "config", func(t *testing.T, b *build) (keys []string) {
		for _, p := range packagesOf(t, b) {
			for _, name := range []string{"File", "Manifest", "Case"} {
				if root := p.Scope().Lookup(name); root != nil {
					keys = append(keys, yamlKeys(p.Name(), root.Type())...)
				}
			}
		}
		return keys
	})
}

func yamlKeys(path string, typ types.Type) (keys []string) {
	switch typ := typ.Underlying().(type) {
	case interface{ Elem() types.Type }:
		return yamlKeys(path, typ.Elem())
	case *types.Struct:
		for i := range typ.NumFields() {
			key, _, _ := strings.Cut(reflect.StructTag(typ.Tag(i)).Get("yaml"), ",")
			if field := typ.Field(i); field.Embedded() {
				keys = append(keys, yamlKeys(path, field.Type())...)
			} else if key != "" && key != "-" {
				keys = append(append(keys, path+"."+key), yamlKeys(path+"."+key, field.Type())...)
			}
		}
	}
	return keys
}

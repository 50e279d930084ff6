// Package hostsettings describes what a host takes from its own config file, and compares that between hosts and with a file.
package hostsettings

import (
	"crypto/sha256"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"parley/internal/config"
)

// Report is what a host publishes, or would publish with some file.
type Report struct {
	Host        string `json:"-"`
	Environment string `json:"environment,omitempty"` // see EnvironmentOf
	Name        string `json:"name,omitempty"`        // the file's key name
	Path        string `json:"path,omitempty"`        // of the file, hashed
	Redis       string `json:"redis,omitempty"`       // see RedisID
	ZoneRules   string `json:"zone_rules,omitempty"`  // see cronspec.Rules
	Definitions string `json:"definitions,omitempty"` // see broker.Origin.Digest; "" if the host applies none

	// ReloadFailed says that the host has rejected its file, and runs an earlier one. The error may quote a value, so only its log has that.
	ReloadFailed bool `json:"reload_failed,omitempty"`

	Started     time.Time `json:"started,omitzero"`       // by the host's clock
	Peers       []string  `json:"peers,omitempty"`        // the hosts that were alive after it started, and so were not replaced by it
	ExportFails bool      `json:"export_fails,omitempty"` // its latest request to the OTLP collector has failed

	Templates []Template `json:"templates,omitempty"`  // only from a running host
	AwaitRoom []string   `json:"await_room,omitempty"` // templates' plugins that its memory budget keeps from loading

	LostDeploys LostDeploys `json:"lost_deploys,omitzero"`

	// Sections has the stated keys by section, such as "host" or "plugin worker". It is nil for a host that publishes none.
	Sections map[string]Section `json:"sections"`
}

// LostDeploys are the plugins whose deployments a host has seen go back, since Redis has lost writes.
type LostDeploys struct {
	Count int          `json:"count"`
	First []LostDeploy `json:"first"`
}

// LostDeploy is what one plugin has lost.
type LostDeploy struct {
	Plugin     string `json:"plugin"`
	HasVersion bool   `json:"has_version"`
	Digest     string `json:"digest"` // of that version; "" if the host has not read it
	HasValues  bool   `json:"has_values"`

	HasRollback bool `json:"has_rollback"` // so a canary or shadow that had ended is back
}

// Section maps dotted keys to their values. Free text may hold a credential, so it is hashed.
type Section map[string]string

const (
	fileSection    = "file"
	hostSection    = "host"
	pluginPrefix   = "plugin "
	webhookPrefix  = "webhook "
	databasePrefix = "database "

	capabilityPrefix = "capability "

	moduleKey  = "module" // the content of a source that is a file
	hashPrefix = "#"
)

// Of describes f. It reads the sources that are files.
func Of(f *config.File) Report {
	path, _ := filepath.Abs(f.Files()[0])
	r := Report{Environment: EnvironmentOf(f), Name: f.Name, Path: hash(path), Sections: map[string]Section{fileSection: {}}}
	if f.Revision != nil {
		r.Sections[fileSection]["revision"] = fmt.Sprint(*f.Revision)
	}
	host := f.Host
	host.Redis = RedisID(host.Redis)
	if host.Cache != "" { // it has been resolved against the file's folder, which differs between machines
		host.Cache = filepath.Base(host.Cache)
	}
	r.Sections[hostSection] = sectionOf(host)
	for _, w := range f.Webhooks {
		r.Sections[webhookPrefix+w.Name] = sectionOf(w)
	}
	for _, d := range f.Databases {
		r.Sections[databasePrefix+d.Name] = sectionOf(d)
	}
	for i := range f.PluginTemplates {
		p := f.PluginTemplates[i].Plugin
		grants := p.Capabilities
		p.Capabilities = nil
		section := sectionOf(p)
		section.grant(grants)
		for name, plan := range f.PluginTemplates[i].Plans {
			section["plans."+name] = "defined"
			section.add("plans."+name, reflect.ValueOf(config.Plan{Limits: plan.Limits, MaxReaders: plan.MaxReaders}))
		}
		for _, w := range f.PluginTemplates[i].Webhooks {
			section.add("webhooks."+w.Name, reflect.ValueOf(w))
			section.add("webhooks."+w.Name, reflect.ValueOf(w.Webhook))
		}
		r.Sections[pluginPrefix+p.Name] = section
	}
	checksums := map[string]string{}
	for _, p := range f.Plugins {
		source, grants := f.Path(p.Source), p.Capabilities
		p.Source, p.Capabilities = ModulePath(p.Source), nil
		section := sectionOf(p)
		section.grant(grants)
		if _, isKnown := checksums[source]; !isKnown {
			checksums[source] = checksum(source)
		}
		if checksums[source] != "" {
			section[moduleKey] = checksums[source]
		}
		r.Sections[pluginPrefix+p.Name] = section
	}
	return r
}

// OfGrants describes a host of which only one plugin's capabilities are known.
func OfGrants(host, plugin string, capabilities []string) Report {
	section := Section{}
	section.grant(capabilities)
	return Report{Host: host, Sections: map[string]Section{pluginPrefix + plugin: section}}
}

func (s Section) grant(capabilities []string) {
	for _, c := range capabilities {
		s[capabilityPrefix+c] = "granted"
	}
}

// ModulePath returns where parley build puts a source. Sources are compared in this form, so that a file equals its build.
func ModulePath(source string) string {
	if source == "" || strings.HasPrefix(source, config.RegistryScheme) {
		return source
	}
	if source = BuiltPath(source); source == "" {
		return "plugin.wasm"
	}
	return strings.TrimSuffix(source, ".wasm") + ".wasm"
}

// BuiltPath returns path without what would lead out of a folder.
func BuiltPath(path string) string {
	rooted := filepath.Join(string(filepath.Separator), path[len(filepath.VolumeName(path)):])
	return filepath.ToSlash(rooted[1:])
}

func sectionOf(entry any) Section {
	s := Section{}
	s.add("", reflect.ValueOf(entry))
	delete(s, "name")
	return s
}

// publicTexts are the keys whose strings are shown.
var publicTexts = []string{"queue", "instances", "on_unavailable", "provider"}

func (s Section) add(key string, v reflect.Value) {
	_, isScalar := v.Interface().(fmt.Stringer)
	switch {
	case v.Kind() == reflect.Pointer:
		s.add(key, v.Elem())
	case v.Kind() == reflect.Struct && !isScalar:
		for field, value := range v.Fields() {
			if name, _, _ := strings.Cut(field.Tag.Get("yaml"), ","); name != "" && !value.IsZero() {
				s.add(strings.TrimPrefix(key+"."+name, "."), value)
			}
		}
	case v.Kind() == reflect.Map:
		for name, value := range v.Seq2() {
			s.add(key+"."+name.String(), value)
		}
	case v.Kind() == reflect.Slice:
		if v.Len() > 0 {
			s[key] = hash(fmt.Sprintf("%q", v.Interface()))
		}
	case v.Kind() == reflect.Struct || v.Kind() == reflect.String && !slices.Contains(publicTexts, key):
		s[key] = hash(fmt.Sprint(v.Interface()))
	default:
		s[key] = fmt.Sprint(v.Interface())
	}
}

func hash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return fmt.Sprintf("%s%x", hashPrefix, sum[:4])
}

// checksum returns "" for anything but a readable file. SHA-256 would slow a host's start.
func checksum(path string) string {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Size() > config.MaxModuleBytes {
		return ""
	}
	file, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer func() { _ = file.Close() }()
	sum := crc32.NewIEEE()
	if _, err := io.Copy(sum, file); err != nil {
		return ""
	}
	return fmt.Sprintf("%s%08x", hashPrefix, sum.Sum32())
}

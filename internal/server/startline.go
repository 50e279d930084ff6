package server

import (
	"cmp"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"

	"parley/api"
	"parley/internal/model"
	"parley/internal/plugin/deploy"
	"parley/internal/runner/native"
	"parley/internal/system/buildinfo"
	"parley/internal/text/english"
)

// maxStartNames is how many queues the start line names.
const maxStartNames = 20

// logStart logs the build, the namespace, the plugins and their limits in one line.
func (s *Server) logStart() {
	url, namespace := s.opt.Redactor.Redact(s.opt.Redis.URL), s.broker.Namespace()
	attrs := []any{
		slog.String("version", buildinfo.Current().Version), slog.String("host", s.opt.Name), slog.String("namespace", namespace), slog.String("server", url),
	}
	if s.probes != nil {
		attrs = append(attrs, slog.String("http", s.probes.Addr()))
	}
	if s.api != nil {
		attrs = append(attrs, slog.String("api", s.api.URL()))
	}
	attrs = append(attrs, slog.Any("queues", newNameList(s.opt.Config.QueueNames())), slog.Any("plugins", s.served()),
		slog.String("lease", max(s.configuredLease(), model.MinLease).String()), slog.String("drain", s.drain().String()))
	var patterns []string
	for _, t := range *s.templates.Load() {
		patterns = append(patterns, t.Entry().Name)
	}
	if len(patterns) > 0 {
		attrs = append(attrs, slog.Any("plugin_templates", newNameList(patterns)))
	}
	s.log.Info("serving "+cmp.Or(s.opt.Description, "namespace "+namespace+" on "+url), attrs...)
}

func (s *Server) served() servedPlugins {
	all := servedPlugins{}
	for _, m := range s.host.Monitors() {
		p := servedPlugin{Plugin: m.Plugin, SHA256: m.Digest, Queue: m.Queue, MaxReaders: m.MaxReaders}
		if info, ok := s.plugins.Info(m.Queue); ok {
			p.Limits = deploy.Limits(&info)
		}
		all = append(all, p)
	}
	return all
}

// servedPlugin is one plugin in the start line.
type servedPlugin struct {
	Plugin     string           `json:"plugin"`
	SHA256     string           `json:"sha256"`
	Queue      string           `json:"queue"`
	MaxReaders int              `json:"max_queue_readers"`
	Limits     api.PluginLimits `json:"limits"`
}

// servedPlugins are objects in a JSON log and a sentence in a text log.
type servedPlugins []servedPlugin

// MarshalJSON implements json.Marshaler.
func (p servedPlugins) MarshalJSON() ([]byte, error) { return json.Marshal([]servedPlugin(p)) }

// MarshalText implements encoding.TextMarshaler.
func (p servedPlugins) MarshalText() ([]byte, error) {
	words := make([]string, len(p))
	for i, s := range p {
		if s.Limits.Memory == 0 {
			kind := "push"
			if s.SHA256 == native.Digest {
				kind = "native"
			} else if s.SHA256 == "" {
				kind = "not started"
			}
			words[i] = fmt.Sprintf("%s on %s (%s, %s)", s.Plugin, s.Queue, kind, english.Plural(s.MaxReaders, "reader"))
			continue
		}
		words[i] = fmt.Sprintf("%s@%.12s on %s (%s, %d MiB, %s)", s.Plugin, s.SHA256, s.Queue, english.Plural(s.MaxReaders, "reader"), s.Limits.Memory>>20, s.Limits.Time)
	}
	return []byte(strings.Join(words, ", ")), nil
}

// nameList is an array in a JSON log and comma-separated in a text log.
type nameList []string

// newNameList truncates a long list.
func newNameList(names []string) nameList {
	if n := len(names); n > maxStartNames {
		return append(nameList(names[:maxStartNames:maxStartNames]), fmt.Sprintf("… %d more", n-maxStartNames))
	}
	return append(nameList{}, names...)
}

// MarshalJSON implements json.Marshaler.
func (l nameList) MarshalJSON() ([]byte, error) { return json.Marshal([]string(l)) }

// MarshalText implements encoding.TextMarshaler.
func (l nameList) MarshalText() ([]byte, error) { return []byte(strings.Join(l, ", ")), nil }

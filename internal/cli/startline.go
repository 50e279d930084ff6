package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"

	"parley/broker"
	"parley/host"
	"parley/internal/buildinfo"
	"parley/internal/english"
)

// maxStartNames is how many queues the start line names.
const maxStartNames = 20

// sayStart logs in one line which build serves what, where, and within which
// limits: the first thing that whoever reads the log wants to know.
func (s *server) sayStart(cfg *host.Config, monitors []host.MonitorInfo) {
	drain := cmp.Or(cfg.Drain, host.DefaultDrain)
	attrs := []any{
		slog.String("version", buildinfo.Current().Version), slog.String("host", cfg.Name), slog.String("namespace", s.opt.namespace),
		slog.String("server", s.settings.secrets.hide(s.opt.url)),
	}
	if s.probes != nil {
		attrs = append(attrs, slog.String("http", s.probes.Addr()))
	}
	attrs = append(attrs, slog.Any("queues", newNameList(s.file.QueueNames())), slog.Any("plugins", s.served(monitors)),
		slog.String("lease", cmp.Or(cfg.Lease, broker.DefaultLease).String()), slog.String("drain", max(drain, 0).String()))
	s.log.Info("serves "+s.settings.where(s.opt), attrs...)
}

// served is what the start line says of the plugins, by queue.
func (s *server) served(monitors []host.MonitorInfo) servedPlugins {
	limits := map[string]limitsJSON{}
	for _, p := range s.plugins {
		if module, ok := p.Runner.(starter); ok {
			info := module.Info()
			limits[p.Queue] = newLimitsJSON(&info)
		}
	}
	all := make(servedPlugins, len(monitors))
	for i := range monitors {
		m := &monitors[i]
		all[i] = servedJSON{m.Plugin, m.Digest, m.Queue, m.MaxReaders, limits[m.Queue]}
	}
	return all
}

// servedJSON is one plugin in the start line.
type servedJSON struct {
	Plugin     string     `json:"plugin"`
	SHA256     string     `json:"sha256"`
	Queue      string     `json:"queue"`
	MaxReaders int        `json:"max_queue_readers"`
	Limits     limitsJSON `json:"limits"`
}

// servedPlugins are objects in a log of JSON and words in one of text.
type servedPlugins []servedJSON

// MarshalJSON implements json.Marshaler.
func (p servedPlugins) MarshalJSON() ([]byte, error) { return json.Marshal([]servedJSON(p)) }

// MarshalText implements encoding.TextMarshaler.
func (p servedPlugins) MarshalText() ([]byte, error) {
	words := make([]string, len(p))
	for i, s := range p {
		if s.Limits.Memory == 0 {
			words[i] = fmt.Sprintf("%s on %s (push, %s)", s.Plugin, s.Queue, english.Plural(s.MaxReaders, "reader"))
			continue
		}
		words[i] = fmt.Sprintf("%s@%.12s on %s (%s, %d MiB, %s)", s.Plugin, s.SHA256, s.Queue, english.Plural(s.MaxReaders, "reader"), s.Limits.Memory>>20, s.Limits.Time)
	}
	return []byte(strings.Join(words, ", ")), nil
}

// nameList are names: a list in a log of JSON, and parted by commas in one of
// text.
type nameList []string

// newNameList leaves out of many names all but the first.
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

package server

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"parley/internal/config"
	"parley/internal/model"
)

func TestLeaseOutsideTheAdvisedRange(t *testing.T) {
	for text, want := range map[string]struct {
		lease time.Duration
		warns bool
	}{"0s": {model.DefaultLease, false}, "999ms": {time.Second, true}, "5m": {5 * time.Minute, false}, "10m": {10 * time.Minute, true}} {
		f, err := config.Parse("t.yaml", []byte("host: {lease: "+text+"}"))
		if err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		s := &Server{opt: Options{Config: f}, log: slog.New(slog.NewTextHandler(&log, nil))}
		if got := s.lease(); got != want.lease || strings.Contains(log.String(), "host.lease") != want.warns {
			t.Errorf("%s: got %v and the log %q, want %+v", text, got, &log, want)
		}
	}
}

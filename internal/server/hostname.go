package server

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"parley/internal/model/workernote"
)

// nameClaim is as long as a heartbeat lasts.
const nameClaim = 15 * time.Second

var (
	processName = sync.OnceValue(workernote.NewHostName)
	unnamed     atomic.Int64 // counts servers with a default name
)

// ProcessName returns HOSTNAME-RANDOM:PID, which is the same at each call. Containers can share both a host name and a process id.
func ProcessName() string { return processName() }

func defaultName() string {
	if n := unnamed.Add(1); n > 1 {
		return fmt.Sprintf("%s-%d", ProcessName(), n)
	}
	return ProcessName()
}

// claimName adds to a name that another host has. The two would overwrite each other's heartbeats, and mix their metrics.
func (s *Server) claimName(ctx context.Context) error {
	if s.opt.NoHeartbeat {
		return nil
	}
	isFree, err := s.broker.Fleet().ClaimName(ctx, s.opt.Name, nameClaim)
	if err != nil {
		return err
	}
	if !isFree {
		taken := s.opt.Name
		s.opt.Name += "-" + workernote.RandomSuffix()
		s.log.Warn("another host has this name, or had it until a moment ago; using a longer one", slog.String("taken", taken), slog.String("host", s.opt.Name))
	}
	s.onClose(func(ctx context.Context) {
		if !s.ran.Swap(true) { // otherwise the host has done this
			_ = s.broker.ForgetHost(ctx, s.opt.Name) // the entry expires if this fails
		}
	})
	return nil
}

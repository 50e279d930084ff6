package server

import (
	"context"
	"log/slog"
	"maps"
	"os"
	"time"
)

// The watcher polls, because a notification follows an inode: an editor's rename and the symlink swap of a Kubernetes volume both leave that
// unchanged, and network and container mounts often send none.
const (
	watchInterval   = 500 * time.Millisecond
	watchRetryFirst = 2 * time.Second
	watchRetryLast  = time.Minute
)

// prepareReloads comes first in Open, so that the watcher notices a change during the start-up.
func (s *Server) prepareReloads(context.Context) error {
	f := s.opt.Config
	switch {
	case s.opt.ReadConfig != nil && s.opt.ManualModules:
		return invalid("Options.ReadConfig cannot be combined with ManualModules")
	case s.opt.Watch && s.opt.ReadConfig == nil:
		return invalid("Options.Watch needs ReadConfig")
	}
	if info, err := os.Stat(f.Files()[0]); err == nil && !info.Mode().IsRegular() { // a pipe can be read only once
		if s.opt.ReadConfig = nil; s.opt.Watch {
			return invalid("--watch needs a regular file, and %s is not one", f.Files()[0])
		}
	}
	s.running = loadConfig(f, s.opt.ReadConfig != nil)
	if s.opt.Watch {
		w := &watcher{s: s, loaded: statFiles(f.Files()), connected: statFiles(f.RedisFiles())}
		s.tasks = append(s.tasks, w.run)
	}
	return nil
}

// fileStates has nil for a file that is missing. A folder counts as missing, because building a plugin changes it.
type fileStates map[string]os.FileInfo

func statFiles(paths []string) fileStates {
	states := fileStates{}
	for _, path := range paths {
		states[path] = nil
		if info, err := os.Stat(path); err == nil && !info.IsDir() {
			states[path] = info
		}
	}
	return states
}

func (a fileStates) equal(b fileStates) bool {
	return maps.EqualFunc(a, b, func(a, b os.FileInfo) bool {
		if a == nil || b == nil {
			return a == b
		}
		return os.SameFile(a, b) && a.ModTime().Equal(b.ModTime()) && a.Size() == b.Size() && a.Mode() == b.Mode()
	})
}

// watcher reloads after files have changed. It retries a failed reload, whose cause may be elsewhere: Redis, a registry, or a file that is
// not watched yet.
type watcher struct {
	s          *Server
	loaded     fileStates // before the last reload
	connected  fileStates // of the Redis credentials, before the last successful reload
	backoff    time.Duration
	untilRetry time.Duration // 0 unless the last reload failed
}

func (w *watcher) run(ctx context.Context) {
	w.s.log.Info("watching the config file", slog.Int("files", len(w.loaded)))
	var previous fileStates
	for tick := time.Tick(watchInterval); awaitTick(ctx, tick); {
		now := statFiles(w.s.watchedFiles())
		switch {
		case !now.equal(previous): // a write may be under way
		case !now.equal(w.loaded):
			w.loaded, w.backoff = now, 0
			w.reload(ctx)
		case w.untilRetry > 0:
			if w.untilRetry -= watchInterval; w.untilRetry <= 0 {
				w.reload(ctx)
			}
		}
		previous = now
	}
}

func (w *watcher) reload(ctx context.Context) {
	credentials := statFiles(w.s.opt.Config.RedisFiles())
	if w.s.reload(ctx, !credentials.equal(w.connected)) == nil { // reconnecting replaces every connection
		w.connected, w.untilRetry = credentials, 0
		return
	}
	w.backoff = min(max(2*w.backoff, watchRetryFirst), watchRetryLast)
	w.untilRetry = w.backoff
}

func (s *Server) watchedFiles() []string {
	s.reloading.Lock()
	defer s.reloading.Unlock()
	return s.running.file.Files()
}

package measure

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// AOFOff is the policy of a server that persists nothing.
const AOFOff = "off"

// AOF returns the settings of a server with this appendfsync policy. Automatic
// rewrites are off: each would take a core from whichever side happened to run.
func AOF(policy string) []string {
	if policy == AOFOff {
		return nil
	}
	return []string{"--appendonly", "yes", "--appendfsync", policy, "--auto-aof-rewrite-percentage", "0"}
}

// rewriteAOF compacts the append-only file, if there is one, so that a long run does not fill the disk.
func (s *Server) rewriteAOF(ctx context.Context) error {
	info, err := s.client.Info(ctx, "persistence").Result()
	if err != nil || strings.Contains(info, "aof_enabled:0") {
		return err
	}
	if err := s.client.BgRewriteAOF(ctx).Err(); err != nil {
		return err
	}
	return Until(ctx, 10*time.Millisecond, func() error {
		info, err := s.client.Info(ctx, "persistence").Result()
		if err == nil && (strings.Contains(info, "aof_rewrite_in_progress:1") || strings.Contains(info, "aof_rewrite_scheduled:1")) {
			err = errors.New("the AOF is being rewritten")
		}
		return err
	})
}

// SyncFolder writes the files under folder to disk, so that the timed part does not pay for the untimed fill.
func SyncFolder(folder string) error {
	return filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			err = syncFile(path)
		}
		if errors.Is(err, fs.ErrNotExist) { // the server removed it meanwhile
			return nil
		}
		return err
	})
}

func syncFile(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}

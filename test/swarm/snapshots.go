package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"parley/internal/testkit/redistest"
	"parley/test/internal/rig"
)

const (
	backupInterval = 200 * time.Millisecond
	mostBackups    = 45 // of one run
	snapshotFile   = "dump.rdb"
)

// startBackups takes snapshots while work commits, since later writes can heal a state that Redis cannot load. stop
// returns their folders.
func (w *world) startBackups() (stop func() []string) {
	ctx, cancel := context.WithCancel(w.ctx)
	var folders []string
	var running sync.WaitGroup
	w.spawn(&running, func() {
		saved := 0
		for w.has["backups"] && len(folders) < mostBackups && w.sleep(backupInterval) && ctx.Err() == nil {
			marks := w.marksWritten()
			if marks == saved {
				continue
			}
			saved = marks
			for _, node := range w.nodes {
				if folder, err := w.backUp(ctx, node); err == nil { // a fault may be under way
					folders = append(folders, folder)
				}
			}
		}
	})
	return func() []string {
		cancel()
		running.Wait()
		return folders
	}
}

func (w *world) backUp(ctx context.Context, node *redistest.Server) (folder string, err error) {
	c := node.Client(w.t)
	defer func() { _ = c.Close() }()
	pipe := c.Pipeline()
	pipe.Save(ctx)
	config := pipe.ConfigGet(ctx, "dir") // a failover changes the node's folder, so ask the server that has saved
	if _, err := pipe.Exec(ctx); err != nil {
		return "", err
	}
	folder, err = os.MkdirTemp(w.t.Dir, "backup-")
	w.must(err)
	w.must(os.Link(filepath.Join(config.Val()["dir"], snapshotFile), filepath.Join(folder, snapshotFile)))
	return folder, nil
}

// loadSnapshots checks a new snapshot of each node.
func (w *world) loadSnapshots() []string {
	var folders []string
	for _, node := range w.nodes {
		w.command(node, "SAVE")
		folders = append(folders, node.Dir())
	}
	return w.loadBackups(folders)
}

// loadBackups starts a server on the snapshot in each folder, until one fails.
func (w *world) loadBackups(folders []string) []string {
	server := w.serverProgram()
	if w.has["upgrade-redis"] {
		server = redistest.Program(redis8)
	}
	for _, folder := range folders {
		err := rig.Catch(func() { redistest.Start(w.t, server, redistest.Config(fmt.Sprintf("dir %q", folder))).Kill(w.t) })
		if err != nil {
			return []string{fmt.Sprintf("rule 5: Redis does not restart from the snapshot in %s: %v", folder, err)}
		}
	}
	return nil
}

package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"syscall"
)

// reloadSource names a version of the queue's module in the config file, and has the running hosts deploy it.
func (w *world) reloadSource(q *entity, version string) {
	w.configMu.Lock()
	q.version = version
	w.configMu.Unlock()
	w.insist("apply the config", func() error { return w.record("reload", w.apply, "version "+version) })
	for _, host := range w.hosts {
		w.must(host.Signal(syscall.SIGHUP))
	}
	w.awaitSource(q, version, version)
}

func (w *world) awaitSource(q *entity, source, deployed string) {
	digest := func(version string) string {
		code, err := os.ReadFile(w.tools.module(q.variant(version)))
		w.must(err)
		return fmt.Sprintf("%x", sha256.Sum256(code))
	}
	wantSource, wantDeployed := digest(source), digest(deployed)
	w.insist("follow the config file's source", func() error {
		d, err := w.broker.Deployment(w.ctx, w.pluginOf(q))
		if err == nil && (d.Source != wantSource || d.Digest != wantDeployed) {
			err = fmt.Errorf("the source is %.12s and %.12s is deployed, want versions %s and %s", d.Source, d.Digest, source, deployed)
		}
		return err
	})
}

package main

import (
	"bytes"
	"strings"
	"syscall"

	"parley/broker/redisbroker"
	"parley/internal/testkit/redistest"
)

// move takes the namespace to another kind of server and back, so that the run keeps its addresses. Clients go on trying meanwhile, and
// an ACL keeps them out.
func (w *world) move(o operation) {
	w.awaitWork(o.queue)
	w.processMu.Lock()
	defer w.processMu.Unlock()
	for _, host := range w.hosts {
		w.must(host.Stop(syscall.SIGTERM))
	}
	w.commandAll("ACL", "SETUSER", "mover", "on", ">secret", "allkeys", "allchannels", "allcommands")
	clients := "default"
	if w.has["no-info"] {
		clients = "blind"
	}
	w.commandAll("ACL", "SETUSER", clients, "resetkeys")
	home := w.url
	if w.cluster == nil {
		home = w.nodes[0].URL() // past the proxy
	}
	home = strings.Replace(home, "://", "://mover:secret@", 1)
	other := redistest.Start(w.t, redistest.Program([]string{redis8, valkey}[o.millis%2]))
	w.must(w.record("move", func() error {
		if err := w.copyNamespace(home, other.URL()); err != nil {
			return err
		}
		w.commandAll("FLUSHALL")
		return w.copyNamespace(other.URL(), home)
	}, "the namespace"))
	other.Kill(w.t)
	w.commandAll("ACL", "SETUSER", clients, "allkeys")
	for _, host := range w.hosts {
		w.must(host.Start(w.ctx))
	}
}

func (w *world) commandAll(args ...any) {
	for _, node := range w.nodes {
		w.command(node, args...)
	}
}

func (w *world) copyNamespace(from, to string) error {
	source, err := redisbroker.Open(w.ctx, redisbroker.Options{URL: from, Namespace: w.namespace})
	if err != nil {
		return err
	}
	defer func() { _ = source.Close() }()
	var file bytes.Buffer
	w.insist("export", func() error { // the heartbeat of a killed host has to expire
		file.Reset()
		_, err := source.Export(w.ctx, &file, nil)
		return err
	})
	_, err = redisbroker.Import(w.ctx, redisbroker.Options{URL: to, Namespace: w.namespace}, &file, redisbroker.ImportOptions{})
	return err
}

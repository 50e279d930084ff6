package server

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"parley/broker"
	"parley/client"
	"parley/host"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
)

// reloadRig is a running host whose config file is in a folder with m.wasm, a module that commits.
type reloadRig struct {
	*pushRig
	dir, file string
	stop      func()
}

func newReloadRig(t *testing.T) *reloadRig {
	x := &reloadRig{pushRig: &pushRig{t: t}, dir: t.TempDir()}
	x.file = filepath.Join(x.dir, "parley.yaml")
	x.write("m.wasm", module("first"))
	return x
}

// module returns the smallest handler, with a custom section that makes it a version of its own.
func module(version string) string {
	return "\x00asm\x01\x00\x00\x00\x01\x05\x01\x60\x00\x01\x7f\x03\x02\x01\x00\x05\x03\x01\x00\x01" +
		"\x07\x1a\x02\x06memory\x02\x00\x0dparley_handle\x00\x00\x0a\x06\x01\x04\x00\x41\x00\x0b" +
		string([]byte{0, byte(len(version) + 1), byte(len(version))}) + version
}

// write replaces CACHE in text with the tests' compile cache.
func (x *reloadRig) write(name, text string) {
	x.t.Helper()
	x.must(os.WriteFile(filepath.Join(x.dir, name), []byte(strings.ReplaceAll(text, "CACHE", "'"+compiled.Dir()+"'")), 0o600))
}

func (x *reloadRig) must(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

// start runs a host with the config file, which it first writes unless yaml is "".
func (x *reloadRig) start(yaml string, opt Options) *reloadRig {
	x.t.Helper()
	if yaml != "" {
		x.write("parley.yaml", yaml)
	}
	var err error
	opt.ReadConfig = func() (*config.File, error) { return config.Load(x.file) }
	opt.Config, err = opt.ReadConfig()
	x.must(err)
	if opt.Redis.URL == "" && opt.Client == nil {
		opt.Redis = client.Options{URL: redistest.Start(x.t).URL()}
	}
	opt.Logger = slog.New(slog.NewTextHandler(x, nil))
	x.Server, err = Open(x.t.Context(), opt)
	x.must(err)
	ctx, stop := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := x.Run(ctx); err != nil {
			x.t.Error(err)
		}
	})
	x.stop = func() {
		stop()
		running.Wait()
	}
	x.t.Cleanup(func() {
		stop()
		if running.Wait(); x.t.Failed() {
			x.t.Log(x.pushRig.log.String())
		}
	})
	return x
}

func (x *reloadRig) reloadWith(yaml string) error {
	x.t.Helper()
	x.write("parley.yaml", yaml)
	return x.Reload(x.t.Context())
}

// listed returns the plugins that operators see, as PLUGIN@QUEUE.
func (x *reloadRig) listed() string {
	x.t.Helper()
	var all []string
	for _, m := range x.reports() {
		all = append(all, m.Plugin+"@"+m.Queue)
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func (x *reloadRig) reports() (all []model.MonitorReport) {
	x.t.Helper()
	hosts, err := x.broker.ListHosts(x.t.Context())
	x.must(err)
	for _, h := range hosts {
		all = append(all, h.Monitors...)
	}
	return all
}

func (x *reloadRig) monitor(plugin string) (found host.MonitorInfo) {
	for _, m := range x.Host().Monitors() {
		if m.Plugin == plugin {
			found = m
		}
	}
	return found
}

// handles sends a message to queue, and waits until plugin has committed it.
func (x *reloadRig) handles(plugin, queue string) {
	x.t.Helper()
	before := x.monitor(plugin).Settled[model.Committed]
	_, err := x.broker.Send(x.t.Context(), queue, broker.Outgoing{})
	x.must(err)
	redistest.Eventually(x.t, plugin+" to commit", func() bool { return x.monitor(plugin).Settled[model.Committed] > before })
}

func (x *reloadRig) isDefined(queue string) bool {
	_, err := x.broker.Queue(x.t.Context(), queue)
	return err == nil
}

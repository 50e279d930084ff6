//go:build long

package deploy

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// moduleOf returns the handler with a custom section that makes it a version of its own.
func moduleOf(revision int) []byte { return append(slices.Clone(handler), 0, 2, 1, byte('0'+revision)) }

// releaseRevision installs a config file whose module and max_delivery_count tell its revision.
func (c cluster) releaseRevision(revision int, flags ...string) {
	c.Helper()
	values := filepath.Join(c.TempDir(), "values.yaml")
	put(c.T, values, fmt.Appendf(nil, `image: {repository: r, tag: t}
host: {redis: "redis://redis"}
cache: {emptyDir: {}}
binaryFiles: {m.wasm: %q}
config: |
  revision: %d
  queues: [{name: q, max_delivery_count: 7%[2]d}]
  plugins: [{name: p, queue: q, source: m.wasm}]
`, base64.StdEncoding.EncodeToString(moduleOf(revision)), revision), 0o600)
	_, err := c.helm(append([]string{"upgrade", "--install", "shop", "helm/parley", "--values=" + values}, flags...)...)
	c.must(err)
}

// serve starts the pod's host, and returns a function that stops it.
func (p *pod) serve() (stop func()) {
	host := p.command(0)
	p.c.start(host)
	p.c.eventually("the host", func() bool { return get(p.url("metrics")+"/readyz") != "" })
	return func() {
		p.c.must(host.Process.Signal(syscall.SIGTERM))
		p.c.must(host.Wait())
	}
}

func (p *pod) awaitRevision(revision int) {
	p.c.Helper()
	p.c.eventually(fmt.Sprint("the module and settings of revision ", revision), func() bool {
		plugins, queue := p.c.run(p.command(0, "plugin", "list", "-o=json")), p.c.run(p.command(0, "queue", "show", "q", "-o=json"))
		return strings.Contains(plugins, fmt.Sprintf(`"sha256":"%x"`, sha256.Sum256(moduleOf(revision)))) &&
			strings.Contains(queue, fmt.Sprint(`"max_delivery_count":7`, revision))
	})
}

func TestChartHasACacheByDefault(t *testing.T) {
	inSandbox(t, func(s sandbox) {
		c := s.startCluster()
		s.start(exec.Command("redis-server", "--save", ""))
		s.awaitPort(6379)
		c.releaseRevision(1, "--set=cache=null")
		host := c.podOf(deployment)
		defer host.serve()()
		if cached, _ := filepath.Glob(host.root.path(".cache/parley/*/wazero-*/*")); len(cached) != 1 {
			s.Errorf("the cache has the machine code %v", cached)
		}
	})
}

func TestChartRollsBack(t *testing.T) {
	inSandbox(t, func(s sandbox) {
		const good, bad, byHand = 1, 2, 9
		c := s.startCluster()
		s.start(exec.Command("redis-server", "--save", ""))
		s.awaitPort(6379)
		c.releaseRevision(good)
		host := c.podOf(deployment)
		stop := host.serve()
		if cached, _ := filepath.Glob(host.root.path("cache/modules/*.wasm")); len(cached) != 1 {
			s.Errorf("the cache has %v", cached)
		}
		put(t, host.root.path("other.wasm"), moduleOf(byHand), 0o644)
		s.run(host.command(0, "plugin", "deploy", "p", "--file", "/other.wasm"))

		upgrade := func() {
			c.releaseRevision(bad)
			host.syncVolumes()
			host.awaitRevision(bad)
		}
		rollBack := func() {
			_, err := c.helm("rollback", "shop")
			s.must(err)
		}
		revertInGit := func() { c.releaseRevision(good) }
		for _, undo := range []func(){rollBack, revertInGit} {
			upgrade()
			undo()
			host.syncVolumes()
			host.awaitRevision(good)
		}

		// The pods are replaced, so no host sees its file change. Then an old one restarts with the bad file.
		upgrade()
		stop()
		rollBack()
		for _, p := range []*pod{c.podOf(deployment), host} {
			stop := p.serve()
			p.awaitRevision(good)
			stop()
		}
	})
}

package server

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"parley/client"
	"parley/internal/plugin/deploy"
	"parley/internal/testkit/redistest"
)

func pluginNamed(name string) string {
	return strings.Replace(onePlugin, "name: p", "name: "+name, 1)
}

func (x *reloadRig) awaitPlugins(want string) {
	x.t.Helper()
	redistest.Eventually(x.t, want, func() bool { return x.listed() == want })
}

// project updates the folder as the kubelet updates a ConfigMap volume. All versions get one modification time, so only the inode differs.
func (x *reloadRig) project(version, yaml string) {
	x.t.Helper()
	at := func(name string) string { return filepath.Join(x.dir, name) }
	old, _ := os.Readlink(at("..data"))
	module, err := os.Stat(at("m.wasm"))
	x.must(errors.Join(err, os.Mkdir(at(version), 0o700)))
	x.write(version+"/parley.yaml", yaml)
	x.must(errors.Join(os.Chtimes(at(version+"/parley.yaml"), module.ModTime(), module.ModTime()),
		os.Symlink(version, at("..data_tmp")), os.Rename(at("..data_tmp"), at("..data"))))
	if old == "" {
		x.must(os.Symlink("..data/parley.yaml", x.file))
	} else {
		x.must(os.RemoveAll(at(old)))
	}
}

func TestWatchFollowsAConfigMap(t *testing.T) {
	t.Parallel()
	x := newReloadRig(t)
	x.project("..1", pluginNamed("a"))
	x.start("", Options{Watch: true})
	for _, name := range []string{"b", "c"} {
		x.project(".."+name, pluginNamed(name))
		x.awaitPlugins(name + "@q")
	}
}

func TestWatchFollowsAnEditor(t *testing.T) {
	t.Parallel()
	x := newReloadRig(t).start(onePlugin, Options{Watch: true})
	x.write("new", pluginNamed("renamed"))
	x.must(os.Rename(filepath.Join(x.dir, "new"), x.file))
	x.awaitPlugins("renamed@q")

	x.must(os.Rename(x.file, x.file+"~"))
	redistest.Eventually(t, "the missing file to be reported", func() bool { return x.logged("cannot be read") > 0 })
	x.write("parley.yaml", pluginNamed("created"))
	// The next version has the same inode and size, and file timestamps are coarse.
	x.must(os.Chtimes(x.file, time.Time{}, time.Now().Add(-time.Hour)))
	x.awaitPlugins("created@q")

	x.write("parley.yaml", pluginNamed("inplace"))
	x.awaitPlugins("inplace@q")
}

func TestWatchFollowsTheFilesThatTheConfigNames(t *testing.T) {
	t.Parallel()
	x := newReloadRig(t)
	x.write("secret", "first")
	x.start("host: {api: {listen: '127.0.0.1:0'}}\nwebhooks: [{name: h, provider: hmac, queue: q, secret: 'file:secret'}]\n"+onePlugin, Options{Watch: true})
	x.write("secret", "second")
	redistest.Eventually(t, "the new secret", func() bool { return deliverSigned(t, x.Server, "second") == 201 })
	x.write("m.wasm", module("second"))
	redistest.Eventually(t, "the new module", func() bool { return x.monitor("p").Digest == deploy.Digest([]byte(module("second"))) })
}

func TestWatchReconnectsOnlyForNewRedisCredentials(t *testing.T) {
	t.Parallel()
	const host = "host: {redis_password_file: password}\n"
	var refreshes atomic.Int64
	redis := client.Options{URL: redistest.Borrow(t).URL()}
	x := newReloadRig(t)
	x.write("password", "first")
	x.start(host+onePlugin, Options{Watch: true, Redis: redis, RefreshRedis: func() (client.Options, error) {
		refreshes.Add(1)
		return redis, nil
	}})
	x.write("parley.yaml", host+pluginNamed("renamed"))
	if x.awaitPlugins("renamed@q"); refreshes.Load() != 0 {
		t.Error("a change to a plugin replaced the connections")
	}
	x.write("password", "second")
	redistest.Eventually(t, "the new password", func() bool { return refreshes.Load() == 1 })
}

func TestWatchRetriesAFailedReload(t *testing.T) {
	t.Parallel()
	x := newReloadRig(t).start(onePlugin, Options{Watch: true})
	x.write("parley.yaml", "plugins: [{name: late, queue: q, source: late.wasm}]")
	redistest.Eventually(t, "the failure", func() bool { return x.logged("no such file") > 0 })
	x.write("late.wasm", module("late"))
	x.awaitPlugins("late@q")
}

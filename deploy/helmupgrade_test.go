//go:build long

package deploy

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// A rollout would wait forever: its new pod for the old host to stop, and the old pod for the new one to be ready.
func TestChartFailsAnUpgradeBesideHostsOfAnEarlierFormat(t *testing.T) {
	inSandbox(t, func(s sandbox) {
		const formatOne, oldHost = "12345", "shop-parley-old:1"
		c := s.startCluster()
		s.start(exec.Command("redis-server", "--save", ""))
		s.awaitPort(6379)
		redis := func(args ...string) string { return strings.TrimSpace(s.run(exec.Command("redis-cli", args...))) }
		values := filepath.Join(t.TempDir(), "values.yaml")
		put(t, values, []byte(`image: {repository: r, tag: old}
host: {redis: "redis://redis"}
environment: production
config: |
  queues: [{name: q}]
  environments: {production: {namespace: shop}}
`), 0o600)
		release := func(flags ...string) (string, error) {
			return c.helm(append([]string{"upgrade", "--install", "shop", "helm/parley", "--values=" + values}, flags...)...)
		}
		for _, setting := range []string{"checkConfig=true", "checkConfig=false", "noApply=true"} {
			redis("FLUSHALL")
			_, err := release()
			s.must(err)
			redis("SET", "{shop}:version", formatOne)
			redis("ZADD", "{shop}:hosts:pluginless", "99999999999999", oldHost)

			upgrade := "--set=image.tag=new," + setting
			out, err := release(upgrade)
			if err == nil || !strings.Contains(out, oldHost) || !strings.Contains(out, "parley docs upgrading") {
				s.Fatalf("%s: got %v, want the old host's name and the steps:\n%s", setting, err, out)
			}
			if image, version := c.field(deployment, "..image"), redis("GET", "{shop}:version"); image != "r:old" || version != formatOne {
				s.Errorf("%s: the failed upgrade left the image %s and the version %s", setting, image, version)
			}

			c.kubectl("delete", deployment)
			redis("DEL", "{shop}:hosts:pluginless")
			_, err = release(upgrade)
			s.must(err)
			host := c.podOf(deployment)
			stop := host.serve()
			s.run(host.command(0, "send", "q", "--body", "x"))
			stop()
		}
	})
}

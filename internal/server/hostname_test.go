package server

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"parley/internal/testkit/redistest"
)

// Containers share their host name and their process id, so those must not be all of a name.
func TestTheDefaultNameIsNotOnlyTheHostNameAndTheProcess(t *testing.T) {
	t.Parallel()
	machine, _ := os.Hostname()
	if want := fmt.Sprintf(`^%s-[a-z2-7]{8}:%d$`, regexp.QuoteMeta(machine), os.Getpid()); !regexp.MustCompile(want).MatchString(ProcessName()) {
		t.Errorf("the name is %s", ProcessName())
	}
}

func TestTwoHostsThatAreGivenOneNameAreTwo(t *testing.T) {
	t.Parallel()
	const file = `{queues: [{name: q}], plugins: [{name: p, queue: q, source: m.wasm, limits: {memory: %s}}]}`
	x := newTemplateRig(t, fmt.Sprintf(file, "64MiB"))
	second := x.addHost("a", fmt.Sprintf(file, "1MiB"))
	hosts, err := x.admin.Hosts(t.Context())
	if err != nil || len(hosts) != 2 || hosts[0].Name != "a" || !strings.HasPrefix(hosts[1].Name, "a-") {
		t.Fatalf("the hosts are %+v, %v", hosts, err)
	}
	twoMiB := strings.Replace(module("second"), "\x05\x03\x01\x00\x01", "\x05\x03\x01\x00\x20", 1)
	result, err := x.tryDeploy("p", twoMiB)
	if err != nil || len(result.Refusals) != 1 || result.Refusals[0].Host != hosts[1].Name {
		t.Errorf("a deploy that only the second host rejects gave %+v, %v", result, err)
	}

	second.stop()
	x.stop()
	x.addHost("a", oneTemplate)
	redistest.Eventually(t, "a successor to get the name", func() bool {
		hosts, _ = x.admin.Hosts(t.Context())
		return len(hosts) == 1 && hosts[0].Name == "a"
	})
}

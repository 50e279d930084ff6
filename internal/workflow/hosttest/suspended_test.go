package hosttest

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/testkit/tier"
)

// startPolling starts a host with one instance, and jobs that each hold that many KiB while they wait.
func startPolling(x *rig, jobs, kib int) {
	pluginHost(x, 'A', ", max_queue_readers: 1")
	for i := range jobs {
		x.start(strconv.Itoa(i), fmt.Sprint("poll ", kib))
	}
	x.eventually("all to wait", func() bool { return x.jobs("in", broker.JobWaiting) == int64(jobs) })
}

// functionsStarted ends a job, and returns how many functions its instance has started.
func functionsStarted(x *rig, id string) int {
	x.signal(id, "go", "false")
	started, err := strconv.Atoi(strings.Trim(string(x.await(id, "completed").Result), `"`))
	x.check(err)
	return started
}

func TestAnInstanceKeepsAsManyFunctionsAsFit(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	startPolling(x, 200, 0)
	x.equal("functions started, with no replay", functionsStarted(x, "0"), 200)
}

func TestAnInstanceDropsFunctionsBeforeItRunsOutOfMemory(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	startPolling(x, 600, 128) // 75 MiB, in an instance that should stay within 64
	x.equal("functions started in the first instance", functionsStarted(x, "599"), 600)
	x.equal("and after a replay", functionsStarted(x, "0"), 601)
}

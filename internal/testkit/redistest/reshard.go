package redistest

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// Resharding is a cluster whose slots in use can be moved back and forth by redis-cli. That tool takes a master's lowest slots, so the
// unused ones are kept on the third master: moving thousands of them would take most of the time.
type Resharding struct {
	*Cluster
	used   map[int]bool
	holder int // index of the master that has the used slots
}

// StartResharding runs a cluster in which the first master has the slots of keys.
func StartResharding(t testing.TB, keys []string, opts ...Option) *Resharding {
	t.Helper()
	r := &Resharding{Cluster: startNodes(t, opts), used: map[int]bool{}}
	for _, key := range keys {
		slot, _ := mustDo(t, r.Nodes[0].Client(t), "CLUSTER", "KEYSLOT", key).(int64)
		r.used[int(slot)] = true
	}
	r.form(t, func(slot int) int {
		switch {
		case r.used[slot]:
			return 0
		case slot >= slots-2: // a master that loses its last slot becomes a replica
			return slot % 2
		}
		return 2
	})
	return r
}

// Reshard moves all used slots to the other of the first two masters with redis-cli --cluster reshard.
func (r *Resharding) Reshard(t testing.TB) error {
	t.Helper()
	server, err := binary("")
	if err != nil {
		return err
	}
	cli, from, to := filepath.Join(filepath.Dir(server), "redis-cli"), r.Nodes[r.holder], r.Nodes[1-r.holder]
	Eventually(t, cli+" --cluster check to pass", func() bool {
		return exec.CommandContext(t.Context(), cli, "--cluster", "check", from.Addr()).Run() == nil
	})
	// If the target has yet to hear of the source's epoch, a late ping takes a moved slot back, and each names the other as its owner for good.
	source, target := from.Client(t), to.Client(t)
	Eventually(t, "the target to have the higher epoch", func() bool {
		mustDo(t, target, "CLUSTER", "BUMPEPOCH")
		return ownEpoch(t, target) > ownEpoch(t, source)
	})
	out, err := exec.CommandContext(t.Context(), cli, "--cluster", "reshard", from.Addr(), "--cluster-yes",
		"--cluster-from", from.NodeID(t), "--cluster-to", to.NodeID(t), "--cluster-slots", strconv.Itoa(len(r.used))).CombinedOutput()
	if err != nil {
		return fmt.Errorf("redis-cli --cluster reshard: %w\n%s", err, out[max(0, len(out)-1000):])
	}
	if left := mustDo(t, source, "DBSIZE"); left != int64(0) {
		return fmt.Errorf("%v keys stayed on the old master", left)
	}
	r.holder = 1 - r.holder
	return nil
}

func ownEpoch(t testing.TB, node Client) (epoch int) {
	t.Helper()
	_, rest, _ := strings.Cut(fmt.Sprint(mustDo(t, node, "CLUSTER", "INFO")), "cluster_my_epoch:")
	_, _ = fmt.Sscan(rest, &epoch)
	return epoch
}

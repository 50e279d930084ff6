package server

import (
	"log/slog"
	"strings"
	"testing"
	"testing/fstest"

	"parley/internal/config"
)

func TestTheMemoryBudgetFollowsTheContainer(t *testing.T) {
	t.Parallel()
	const gib = "1073741824\n"
	for name, c := range map[string]struct {
		groups, file, limit string
		stated              *config.Size
		want                int64
		warns               bool
	}{
		"no cgroups":       {file: "other"},
		"v2":               {"0::/\n", "memory.max", gib, nil, 1 << 30, false},
		"v2, of a parent":  {"0::/pods/a\n", "pods/memory.max", gib, nil, 1 << 30, false},
		"v2, unlimited":    {"0::/\n", "memory.max", "max\n", nil, 0, false},
		"v1":               {"5:cpu:/\n4:memory:/docker/a\n", "memory/memory.limit_in_bytes", gib, nil, 1 << 30, false},
		"v1, unlimited":    {"4:memory:/\n", "memory/memory.limit_in_bytes", "9223372036854771712\n", nil, 0, false},
		"a smaller budget": {"0::/\n", "memory.max", gib, new(config.Size(1 << 29)), 1 << 29, false},
		"a larger budget":  {"0::/\n", "memory.max", gib, new(config.Size(3 << 29)), 3 << 29, true},
	} {
		var log strings.Builder
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.groups)}, "sys/fs/cgroup/" + c.file: {Data: []byte(c.limit)}}
		got := memoryBudget(c.stated, root, slog.New(slog.NewTextHandler(&log, nil)))
		if warned := log.Len() > 0; got != c.want || warned != c.warns {
			t.Errorf("%s: got %d, want %d; the log has %q", name, got, c.want, &log)
		}
		if b := newBudget(c.stated, root, slog.New(slog.DiscardHandler)); b.IsDefault != (c.want == 0) {
			t.Errorf("%s: the budget is the default: %v", name, b.IsDefault)
		}
	}
}

package test

import (
	"strconv"
	"strings"
	"testing"

	"parley/api"
	"parley/broker"
)

func TestASearchMovesOnlyTheStartOfALargeInput(t *testing.T) {
	d := newJobDesk(t, "[{name: in, jobs: {}}]")
	const size = 200_000
	d.start(orderOf("large", "ada", "needle "+strings.Repeat("x", size)))
	check(d.client.DeadLetter(d.ctx, d.receive(), "Bad", ""))
	redis := d.server.Client(t)
	sent := func() int {
		return must(strconv.Atoi(redis.InfoMap(d.ctx, "stats").Item("Stats", "total_net_output_bytes")))
	}
	before := sent()
	d.equal("found", d.find("needle", api.JobFilter{Status: broker.JobFailed}), "[large]")
	if moved := sent() - before; moved > size/2 {
		t.Errorf("Redis sent %d bytes", moved)
	}
}

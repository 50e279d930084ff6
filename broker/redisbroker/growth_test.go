package redisbroker

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/scripts"
	"parley/internal/model"
	"parley/internal/testkit/tier"
)

// growthRow is work that grows with its input. TestScriptsKeepTheirBudget runs it at testSize, BenchmarkGrowth at size and a tenth of it.
type growthRow struct {
	name           string
	size, testSize int
	prepare        func(x *rig, n int) (work func())
}

var growthRows = []growthRow{
	{"end filed", 100_000, 3000, endFiled},
	{"end archived", 100_000, 5000, endArchived},
	{"expire archive", 100_000, 3000, readAndRemoveArchive("")},
	{"move archive", 100_000, 3000, readAndRemoveArchive("shop")},
	{"due large", 500, 50, dueLarge},
	{"purge large", 500, 50, purgeLarge},
	{"plain large", 320, 32, func(x *rig, n int) func() { return drainLarge(x, n, false) }},
	{"sessions large", 320, 32, func(x *rig, n int) func() { return drainLarge(x, n, true) }},
	{"dead reader large", 100, 16, deadReaderLarge},
	{"many effects", 64, 4, manyEffects},
	{"failed batch", 1000, 500, failedBatch},
	{"expiry behind live", 10_000, 2000, expiryBehindLive},
	{"move filed", 100_000, 15_000, moveFiled},
	{"list dialogs", 100_000, 1000, listDialogs},
	{"purge dead letters", 100_000, 3000, purgeDeadLetters},
	{"resubmit dead letters", 100_000, 1500, resubmitDeadLetters},
}

func (x *rig) fillDeadLetterQueue(n int) {
	x.send("q", n, broker.Outgoing{})
	x.drain("q", 32, 1, func(*model.Unit) model.Settlement {
		return model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "NoPrice"}
	})
}

func purgeDeadLetters(x *rig, n int) func() {
	x.fillDeadLetterQueue(n)
	return func() {
		if got, err := x.b.Purge(x.t.Context(), "q/$DeadLetterQueue"); err != nil || got != int64(n) {
			x.t.Errorf("purged %d, %v; want %d", got, err, n)
		}
	}
}

func resubmitDeadLetters(x *rig, n int) func() {
	x.fillDeadLetterQueue(n)
	return func() {
		job, err := x.b.PlanResubmit(x.t.Context(), "q")
		x.ok(err)
		x.ok(x.b.ResubmitMany(x.t.Context(), &job, model.ResubmitOptions{}, func(_ int64, _ model.Receipt, err error) { x.ok(err) }))
		x.wantCounts("q", broker.Counts{Ready: int64(n)})
	}
}

func endFiled(x *rig, n int) func() {
	e := x.dialog(n)
	x.file("to")
	return func() {
		x.drain("to", 1, 1, func(*model.Unit) model.Settlement {
			return model.Settlement{Effects: []model.Effect{{Kind: model.EffectEnd, Conversation: e.FarHandle}}}
		})
		if q := x.info("to"); q.Bytes != 0 || q.Counts.Total != 0 {
			x.t.Errorf("%d bytes and %+v are left", q.Bytes, q.Counts)
		}
	}
}

func endArchived(x *rig, n int) func() {
	x.configure("from", func(q *broker.QueueSettings) { q.Retention, q.Archive = true, true })
	e := x.dialog(n)
	return func() {
		x.ok(x.b.End(x.t.Context(), e.Handle, model.Ending{}, 0))
		if rows, err := x.b.Retained(x.t.Context(), e.Handle); err != nil || len(rows) > 0 {
			x.t.Errorf("an ended conversation shows %d rows, %v", len(rows), err)
		}
		x.after(0)
		if got := x.server().XLen(x.t.Context(), x.b.conn.Keys().Prefix("from")+"archive").Val(); got != int64(n) {
			x.t.Errorf("%d rows are archived, want %d", got, n)
		}
		x.wantCounts("from", broker.Counts{})
	}
}

func dueLarge(x *rig, n int) func() {
	x.send("q", n, broker.Outgoing{Body: make([]byte, 250_000), Delay: time.Second})
	return func() {
		x.after(time.Second)
		x.wantCounts("q", broker.Counts{Ready: int64(n)})
	}
}

// purgeLarge hides the large messages behind small ones, so that the mean size is no guide.
func purgeLarge(x *rig, n int) func() {
	x.send("q", 20*n, broker.Outgoing{})
	x.send("q", n, broker.Outgoing{Body: make([]byte, 250_000)})
	x.send("q", n, broker.Outgoing{Body: make([]byte, 250_000), Delay: time.Hour})
	return func() {
		if got, err := x.b.Purge(x.t.Context(), "q"); err != nil || got != int64(22*n) {
			x.t.Errorf("purged %d, %v; want %d", got, err, 22*n)
		}
	}
}

func drainLarge(x *rig, n int, sessions bool) func() {
	m := broker.Outgoing{Body: make([]byte, 1_000_000)}
	for i := range n {
		if sessions {
			m.SessionID = strconv.Itoa(i % 64)
		}
		x.send("q", 1, m)
	}
	return func() {
		if got := x.drain("q", 32, 1, alwaysCommit); len(got) != n {
			x.t.Errorf("committed %d of %d", len(got), n)
		}
	}
}

func deadReaderLarge(x *rig, n int) func() {
	x.send("q", n, broker.Outgoing{Body: make([]byte, 1_000_000)})
	r, req := x.reader("q", n, 1)
	for len(req.Free) > 0 {
		rep, err := r.Turn(x.t.Context(), req)
		x.ok(err)
		req.Free, req.Empty = req.Free[len(rep.Units):], req.Empty-len(rep.Units)
	}
	return func() {
		x.after(2 * time.Minute)
		var attempts []any
		x.ok(x.b.Events(x.t.Context(), broker.EventQuery{Types: []string{"host_lost"}}, func(e broker.Event) bool {
			attempts = append(attempts, e.Fields["attempts"])
			return true
		}))
		if !slices.Equal(attempts, []any{int64(n)}) {
			x.t.Errorf("events report %v failed attempts, want one event with %d", attempts, n)
		}
		x.wantCounts("q", broker.Counts{Ready: int64(n)})
	}
}

func manyEffects(x *rig, n int) func() {
	x.send("q", n, broker.Outgoing{})
	sends := slices.Repeat([]model.Effect{{Kind: model.EffectSendTo, Queue: "out", Message: broker.Outgoing{Body: make([]byte, 4000)}}}, 1000)
	return func() {
		x.drain("q", 64, 1, func(*model.Unit) model.Settlement { return model.Settlement{Effects: sends} })
		x.wantCounts("out", broker.Counts{Ready: int64(1000 * n)})
	}
}

func failedBatch(x *rig, n int) func() {
	x.send("q", n, broker.Outgoing{SessionID: "s"})
	return func() {
		got := x.drain("q", 1, n, func(u *model.Unit) model.Settlement {
			if len(u.Messages) > 1 {
				return model.Settlement{Verdict: model.VerdictRollback}
			}
			return model.Settlement{}
		})
		if !slices.Equal(got, numbered(n)) {
			x.t.Errorf("committed %d of %d, or out of order", len(got), n)
		}
	}
}

func expiryBehindLive(x *rig, n int) func() {
	x.send("q", n, broker.Outgoing{SessionID: "s"})
	x.send("q", n, broker.Outgoing{SessionID: "s", TTL: time.Second})
	x.file("q")
	return func() {
		x.after(time.Second)
		x.wantCounts("q", broker.Counts{Ready: int64(n)})
	}
}

func moveFiled(x *rig, n int) func() {
	e := x.dialog(n)
	x.file("to")
	return func() { x.ok(x.b.Move(x.t.Context(), e.FarHandle, "11111111-1111-4111-8111-111111111111", 0)) }
}

func listDialogs(x *rig, n int) func() {
	for range n {
		_, err := x.b.Begin(x.t.Context(), broker.Dialog{From: "from", To: "to"})
		x.ok(err)
	}
	return func() {
		listed, before := 0, x.calls("hget")+x.calls("hmget")
		x.ok(x.b.Endpoints(x.t.Context(), "from", "", func(broker.Endpoint) bool { listed++; return true }))
		if reads := x.calls("hget") + x.calls("hmget") - before; listed != n || reads > n/10 {
			x.t.Errorf("listed %d of %d dialogs with %d reads", listed, n, reads)
		}
	}
}

// calls is how often the server has run a command.
func (x *rig) calls(command string) (n int) {
	_, _ = fmt.Sscanf(x.server().(*redis.Client).InfoMap(x.t.Context(), "commandstats").Item("Commandstats", "cmdstat_"+command), "calls=%d", &n)
	return n
}

// metered wraps a script so that it appends to the list meter how many values, and how many bytes, it exchanged with Redis. LREM also
// counts a tenth of the list that it may scan.
func metered(name, source string) string {
	return `local server, values, bytes = redis, 0, 0
local function weigh(v)
  if type(v) == 'table' then for _, e in ipairs(v) do weigh(e) end return v end
  values, bytes = values + 1, bytes + (type(v) == 'string' and #v or 0)
  return v
end
local function meter(f) return function(command, ...)
  if command == 'LREM' and server.call('LINDEX', (...), 0) ~= select(3, ...) then values = values + server.call('LLEN', (...)) / 10 end
  weigh({...})
  return weigh(f(command, ...))
end end
local redis = {call = meter(server.call), pcall = meter(server.pcall), sha1hex = server.sha1hex}
local reply = (function()
` + source + `
end)()
server.call('RPUSH', 'meter', string.format('` + name + ` %d %d', values, bytes))
return reply`
}

// wantBoundedCalls runs work on a rig with metered scripts, checks each call against the budget, and returns how many values they exchanged.
func (x *rig) wantBoundedCalls(work func()) (total int) {
	x.t.Helper()
	const (
		valuesPerCall = 20_000
		bytesPerCall  = 6 << 20 // the budget and a page, read and written
	)
	x.ok(x.server().Del(x.t.Context(), "meter").Err())
	work()
	for _, call := range x.server().LRange(x.t.Context(), "meter", 0, -1).Val() {
		var script string
		var values, bytes int
		_, err := fmt.Sscan(call, &script, &values, &bytes)
		if total += values; err != nil || values > valuesPerCall || bytes > bytesPerCall {
			x.t.Fatalf("one call of %s exchanged %d values and %d bytes (%v)", script, values, bytes, err)
		}
	}
	return total
}

func TestScriptsKeepTheirBudget(t *testing.T) {
	tier.Slow(t)
	const valuesPerEntry = 300 // of rows with many small entries: more is quadratic
	for _, row := range growthRows {
		t.Run(row.name, func(t *testing.T) {
			x := newRig(t, metered)
			total := x.wantBoundedCalls(row.prepare(x, row.testSize))
			if row.testSize >= 500 && total > valuesPerEntry*row.testSize {
				t.Errorf("%d values for each of %d entries", total/row.testSize, row.testSize)
			}
			x.audit()
		})
	}
}

// BenchmarkGrowth reports for each row the CPU time of Redis at full size, its ratio to that at a tenth (target: at most 15), and the
// longest command (target: at most 50 ms). Run it with -benchtime 1x on an idle machine: the slow log counts wall time.
func BenchmarkGrowth(b *testing.B) {
	for _, row := range growthRows {
		b.Run(row.name, func(b *testing.B) {
			small, _ := redisCost(b, row, row.size/10)
			full, longest := redisCost(b, row, row.size)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(1000*full, "redis-cpu-ms")
			b.ReportMetric(full/small, "growth")
			b.ReportMetric(float64(longest.Microseconds())/1000, "longest-ms")
		})
	}
}

func redisCost(b *testing.B, row growthRow, n int) (seconds float64, longest time.Duration) {
	x := newRig(b, nil)
	server := x.server().(*redis.Client)
	cpu := func() float64 {
		info := server.InfoMap(b.Context(), "cpu")
		user, _ := strconv.ParseFloat(info.Item("CPU", "used_cpu_user"), 64)
		system, _ := strconv.ParseFloat(info.Item("CPU", "used_cpu_sys"), 64)
		return user + system
	}
	work := row.prepare(x, n)
	for _, name := range scripts.Names { // compiling them is no part of the work
		x.ok(server.ScriptLoad(b.Context(), x.b.conn.TextOf(name)).Err())
	}
	x.do(b, "CONFIG", "SET", "slowlog-log-slower-than", 1000, "slowlog-max-len", 100_000)
	x.do(b, "SLOWLOG", "RESET")
	before := cpu()
	work()
	seconds = cpu() - before
	for _, entry := range server.SlowLogGet(b.Context(), -1).Val() {
		longest = max(longest, entry.Duration)
	}
	return seconds, longest
}

func TestAPlainReadIsBoundedInBytes(t *testing.T) {
	x := newRig(t, nil)
	x.send("q", 24, broker.Outgoing{Body: make([]byte, 1<<20)})
	r, req := x.reader("q", 32, 1)
	for range 3 {
		if rep, err := r.Turn(t.Context(), req); err != nil || len(rep.Units) == 0 || len(rep.Units) > 8 || !rep.Again {
			t.Fatalf("received %d units, again %v, %v; want 1 to 8, and more to come", len(rep.Units), rep.Again, err)
		}
	}
}

func TestOneLargeMessageDoesNotShortenTheReadsOfSmallOnes(t *testing.T) {
	x := newRig(t, nil)
	x.send("q", 300, broker.Outgoing{Body: []byte("small")})
	x.send("q", 1, broker.Outgoing{Body: make([]byte, 1<<20)})
	r, req := x.reader("q", 100, 1)
	for range 3 {
		if rep, err := r.Turn(t.Context(), req); err != nil || len(rep.Units) != 100 {
			t.Fatalf("received %d units, %v; want 100", len(rep.Units), err)
		}
	}
}

func TestAUnitIsBoundedInBytes(t *testing.T) {
	x := newRig(t, nil)
	x.send("q", 12, broker.Outgoing{SessionID: "s", Body: make([]byte, 1_000_000)})
	var sizes []int
	x.drain("q", 1, 100, func(u *model.Unit) model.Settlement {
		sizes = append(sizes, len(u.Messages))
		return model.Settlement{}
	})
	if !slices.Equal(sizes, []int{8, 4}) {
		t.Errorf("units of %v messages, want 8 and 4", sizes)
	}
}

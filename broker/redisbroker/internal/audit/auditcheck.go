package audit

import (
	"context"
	"iter"
	"maps"
	"slices"
	"strconv"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/internal/invariant"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// fix is one step of the repair script, whose header describes each kind.
type fix struct{ kind, a, b string }

// finding is a difference with its fixes. A counter is fixed only when nothing else is wrong, since it depends on the rest.
type finding struct {
	broker.Difference
	fixes []fix
}

// maxFixes is how many steps one repair makes; the next round makes more.
const maxFixes = 1000

// fixesOf chooses the fixes to apply first.
func fixesOf(found []finding) []fix {
	var counters, others []fix
	for _, f := range found {
		for _, x := range f.fixes {
			switch {
			case x.kind == "counter":
				counters = append(counters, x)
			case !slices.Contains(others, x):
				others = append(others, x)
			}
		}
	}
	if len(others) > 0 {
		return others[:min(len(others), maxFixes)]
	}
	return counters
}

// mends maps each rule to the steps that fix a violation, with placeholders in braces. A rule without steps is not repaired.
var mends = map[invariant.Rule][]fix{
	invariant.Placed:         {{"stray", "{ref}", ""}},
	invariant.MessageHeld:    {{"ghost", "{reader}", ""}},
	invariant.OnePlace:       {{"unlist", "{group}", "{ref}"}, anew},
	invariant.Listed:         {{"unlist", "{group}", "{ref}"}, anew},
	invariant.CameBack:       {{"unback", "{ref}", ""}},
	invariant.ByNumber:       {{"undefer", "{ref}", ""}},
	invariant.Pending:        {{"gone", "s:{lane}", "{ref}"}},
	invariant.Scheduled:      {{"unschedule", "{ref}", ""}},
	invariant.Instant:        {{"schedule", "{ref}", ""}},
	invariant.BacklogCounted: {anew},
	invariant.BacklogLocked:  {anew},
	invariant.ReadyLocked:    {anew},
	invariant.LockHeld:       {anew},
	invariant.LockUsed:       {{"unhold", "{group}", ""}, anew},
	invariant.LockShared:     {anew},
	invariant.HeldNotReady:   {anew},
	invariant.FreeIsReady:    {anew},
	invariant.Rests:          {anew},
	invariant.PauseUsed:      {{"unrest", "{ref}", ""}},
	invariant.HeldUpAlone:    {anew},
	invariant.HeldUpLocked:   {anew},
	invariant.HeldUpByDead:   {{"unpark", "{group}", "{number}"}},
	invariant.HeldUpBySome:   {anew},
	invariant.Counted:        {{"counter", "{counter}", "{want}"}},
	invariant.Indexed:        {{"index", "", ""}},
	invariant.Expiring:       {{"expiries", "", ""}},
}

// anew is the fix that rebuilds a group's lock from its stored messages.
var anew = fix{"group", "{group}", ""}

func findingOf(d invariant.Difference) finding {
	steps := mends[d.Broken]
	if d.Broken == invariant.OnePlace && d.About.Place == model.PlaceBack {
		steps = []fix{{"unback", "{ref}", ""}, anew}
	}
	f := finding{Difference: d.Difference}
	for _, s := range steps {
		f.fixes = append(f.fixes, fix{s.kind, d.Fill(s.a), d.Fill(s.b)})
	}
	return f
}

// check feeds an entity's stored state to the invariant checker.
type check struct {
	r       *raw
	rules   *invariant.Checker
	dead    map[int64]bool // sequence numbers that park groups → whether that dead letter exists
	noBody  []string       // scheduled numbers without a message
	orphans []string       // scheduled messages without a due time
	index   *int64         // entries in ix, a sub-queue's index by sequence number; nil for a queue
}

func newCheck(path string, r *raw) *check {
	readers := make(map[string]bool, len(r.rd))
	for _, z := range r.rd {
		readers[z.Member.(string)] = true
	}
	return &check{r: r, rules: invariant.NewChecker(path, readers), dead: map[int64]bool{}}
}

// nothing returns the finding for an entity whose keys are all missing.
func (c *check) nothing() []finding {
	c.rules.Missing(invariant.Stored, invariant.About{})
	return c.findings(invariant.Rest{Groups: func(func(invariant.Group) bool) {}})
}

// end passes the remaining state to the checker and returns all findings.
func (c *check) end(p *placer) []finding {
	c.missing(p)
	rest := invariant.Rest{Groups: c.groups(p), Pauses: slices.Sorted(maps.Keys(p.resting)), DeadLetters: c.dead, Counts: broker.Counts{
		Ready: c.meta("ready"), Locked: c.meta("locked"), Retrying: c.meta("retrying"), Scheduled: c.meta("scheduled"), Transmission: c.meta("tx"),
		Deferred: c.meta("deferred"),
	}, Counters: []invariant.Counter{
		{Name: "retained", Of: "messages that retention keeps", Got: c.meta("retained"), Want: c.r.retained},
		{Name: "parked", Of: "groups that are held up", Got: c.meta("parked"), Want: int64(len(c.r.pk))},
		{Name: "bytes", Of: "size of the messages", Got: c.meta("bytes"), Want: int64(p.size)},
	}}
	rest.Expiring, rest.Index = c.r.expiring, c.index
	return c.findings(rest)
}

// findings pairs the checker's differences with their fixes.
func (c *check) findings(rest invariant.Rest) []finding {
	var out []finding
	for _, d := range c.rules.End(rest) {
		out = append(out, findingOf(d))
	}
	return out
}

func (c *check) meta(counter string) int64 { return record.Int(c.r.meta[counter]) }

// missing reports dangling references to messages.
func (c *check) missing(p *placer) {
	for _, ref := range slices.Sorted(maps.Keys(p.inList)) {
		for _, l := range p.inList[ref] {
			c.rules.Missing(invariant.Listed, invariant.About{Group: l.group, Ref: ref})
		}
	}
	for _, ref := range slices.Sorted(maps.Keys(p.inBP)) {
		c.rules.Missing(invariant.CameBack, invariant.About{Ref: ref})
	}
	for _, ref := range slices.Sorted(maps.Keys(p.numbers)) {
		c.rules.Missing(invariant.ByNumber, invariant.About{Ref: ref})
	}
	for _, g := range p.gone {
		c.rules.Missing(invariant.Pending, invariant.About{Lane: g.lane, Ref: g.id, Reader: g.holder})
	}
	for _, n := range c.noBody {
		c.rules.Missing(invariant.Scheduled, invariant.About{Ref: n})
	}
	for _, n := range c.orphans {
		c.rules.Missing(invariant.Instant, invariant.About{Ref: n})
	}
}

// groups assembles each group's state from the keys.
func (c *check) groups(p *placer) iter.Seq[invariant.Group] {
	ready := map[string]bool{}
	for _, z := range c.r.ready {
		ready[z.Member.(string)] = true
	}
	names := maps.Clone(ready)
	for g := range c.r.lists {
		names[g] = true
	}
	for _, kept := range []map[string]string{c.r.lock, c.r.pk} {
		for g := range kept {
			names[g] = true
		}
	}
	return func(yield func(invariant.Group) bool) {
		for _, name := range slices.Sorted(maps.Keys(names)) {
			g := invariant.Group{Name: name, Backlog: len(c.r.lists[name]), Ready: ready[name], Pause: p.resting[name]}
			g.Text, g.Locked = c.r.lock[name]
			l := record.ParseLock(g.Text)
			g.Waiting = int(l.Waiting)
			g.Lock = model.Lock{Holder: l.Holder, BackingOff: l.State == record.LockResting, Parked: l.State == record.LockParked, Shared: c.r.shared[name]}
			if by, heldUp := c.r.pk[name]; heldUp {
				g.HeldUp, g.HeldUpBy = true, record.ParkedBy(by)
			}
			if !yield(g) {
				return
			}
		}
	}
}

// lookAround reads what the rows do not show: whether the scheduled messages and the dead letters that park groups exist, and the
// size of a sub-queue's index.
func (au *Auditor) lookAround(ctx context.Context, c *check) error {
	if err := au.lookScheduled(ctx, c); err != nil {
		return err
	}
	var numbers []int64
	for _, v := range c.r.pk {
		numbers = append(numbers, record.ParkedBy(v)...)
	}
	there, err := au.store.lookUp(ctx, "audit", numbers, func(pipe redis.Pipeliner, n int64) *redis.IntCmd {
		at := strconv.FormatInt(n, 10)
		return pipe.ZCount(ctx, c.r.prefix+"d:ix", at, at)
	})
	if err != nil {
		return err
	}
	for i, n := range numbers {
		c.dead[n] = there[i].Val() > 0
	}

	if c.r.meta["kind"] == "d" || c.r.meta["kind"] == "t" {
		n, err := au.conn.Redis().ZCard(ctx, c.r.prefix+"ix").Result()
		if err != nil {
			return au.conn.Fault("audit", err)
		}
		c.index = &n
	}
	return nil
}

// lookScheduled matches the due times of scheduled messages against the messages, without fetching bodies.
func (au *Auditor) lookScheduled(ctx context.Context, c *check) error {
	there, err := au.store.lookUp(ctx, "audit", c.r.sch, func(pipe redis.Pipeliner, z redis.Z) *redis.BoolCmd {
		return pipe.HExists(ctx, c.r.prefix+"schm", z.Member.(string))
	})
	if err != nil {
		return err
	}
	known := make(map[string]bool, len(c.r.sch))
	for i, z := range c.r.sch {
		n := z.Member.(string)
		known[n] = true
		if !there[i].Val() {
			c.noBody = append(c.noBody, n)
		}
	}

	stored, err := au.conn.Redis().HLen(ctx, c.r.prefix+"schm").Result()
	if err != nil || stored == int64(len(known)-len(c.noBody)) {
		return au.conn.Fault("audit", err)
	}
	all, err := au.store.hashOf(ctx, c.r.prefix+"schm") // only if the data is damaged, since this reads bodies
	for n := range all {
		if !known[n] {
			c.orphans = append(c.orphans, n)
		}
	}
	slices.Sort(c.orphans)
	return err
}

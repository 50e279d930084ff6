package guest

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"
	"github.com/tetratelabs/wazero/experimental"
	"github.com/tetratelabs/wazero/sys"

	"parley/host"
	"parley/host/guest/internal/memfs"
	"parley/internal/model"
	"parley/internal/runner/meter"
	"parley/internal/workflow"
	"parley/sdk/abi"
)

// instance is one instance of the module: the clock that bounds it, what its attempt stages, and what it prints. It belongs to one goroutine at a
// time.
type instance struct {
	clock
	attempt
	output
	call    callContext
	module  api.Module
	handle  api.Function
	memory  linear
	stack   [1]uint64
	runs    int
	spare   bool       // made by MakeSpare, and not yet used by an attempt
	source  io.Reader  // of random bytes
	ticks   int64      // the monotonic clock of a deterministic instance
	trial   *trial     // nil unless it starts only for a snapshot
	stdin   []byte     // of a WASI command
	cuts    cuts       // of JSON bodies
	secrets *secretSet // nil: none. They do not change during the instance's life

	startMemory      int64 // bytes of linear memory after its start
	tickOffset       int64 // lets the monotonic clock of a restored instance go on from its snapshot's
	restoreNumber    int64 // 0 unless it was restored
	blocks           blocks
	held             heldBytes
	computed         computeOutcome
	files            *memfs.FS
	startUsedTmp     bool              // its start used /tmp, and so depended on the limits of /tmp
	environ          []string          // nil until the guest asks for it
	messageVariables map[string]string // what a WASI command is told about its message

	lastStart      time.Time // see catchUpTicks
	lastStartTicks int64
	discard        bool // the guest asked not to be reused
	hasFailed      bool // its handler has returned an error; see warm.go
	failuresInRow  int
	uncommitted    uncommitted // empty in a Warm plugin

	workflows    *workflow.Functions // the guest's suspended workflows; nil: none yet
	shedAtMemory int64               // the size of memory beyond which it drops some; 0: not set yet
	wasQuick     bool                // its last attempt was a quickAttempt
}

// callContext is the context guests are called with: host functions find their instance in it. It is the instance's own,
// so a call allocates none. Cancellation goes through the checkpoint, not through it.
type callContext struct {
	context.Context
	in *instance
}

// Value implements context.Context.
func (c *callContext) Value(key any) any {
	if _, ok := key.(instanceKey); ok {
		return c.in
	}
	return nil
}

type instanceKey struct{}

// instanceOf returns the instance that a host function was called from.
func instanceOf(ctx context.Context) *instance {
	if c, ok := ctx.(*callContext); ok {
		return c.in
	}
	return ctx.Value(instanceKey{}).(*instance)
}

// instantiate makes an instance and runs its start functions, until deadline at most. When it fails the instance is
// returned closed, for what it printed. inv is nil at load.
func (p *Plugin) instantiate(ctx context.Context, inv *host.Invocation, deadline int64, messageVariables map[string]string) (*instance, error) {
	in := p.newInstance(messageVariables)
	return in, in.start(ctx, inv, deadline)
}

// replace is instantiate for a pooled plugin with no idle instance, usually because an attempt destroyed one. It waits for its turn (see starters),
// which does not count against the start's timeout. A pool that is merely growing may use every core. For an attempt, it may return an instance that
// became idle meanwhile.
func (p *Plugin) replace(ctx context.Context, inv *host.Invocation, most time.Duration) (*instance, error) {
	if in := p.restored(ctx, inv); in != nil {
		return in, nil
	}
	on := &growers
	if lost := p.lostAt.Load(); lost != 0 && mono()-lost < recentLoss {
		on = &starters
	}
	in := p.newInstance(nil)
	if inv == nil {
		in.awaitStart(on)
	} else if idle := in.awaitStartOrIdle(on, inv.Workflow.Home()); idle != nil {
		return idle, nil
	}
	defer in.endStart()
	return in, in.start(ctx, inv, mono()+int64(most))
}

// awaitStartOrIdle is awaitStart, unless another instance becomes idle first: then it returns that one, and in must not start. A start takes far
// longer than a short attempt, so a burst of those is served by the few instances that exist.
func (in *instance) awaitStartOrIdle(on *processors, home *workflow.Functions) *instance {
	granted := on.request(in.plugin.key)
	for in.startsOn == nil {
		select {
		case <-granted:
			in.startsOn = on
		case <-in.plugin.idled:
		}
		if idle := in.plugin.take(home); idle != nil {
			on.withdraw(in.plugin.key, granted)
			return idle
		}
	}
	return nil
}

// newInstance returns an instance that has not started.
func (p *Plugin) newInstance(messageVariables map[string]string) *instance {
	in := &instance{source: rand.Reader, messageVariables: messageVariables, secrets: p.opts.Secrets.current()}
	in.stdout.secrets, in.stderr.secrets = in.secrets, in.secrets
	in.call, in.output.in = callContext{context.Background(), in}, in
	in.plugin = p
	in.lazy.clock = &in.clock
	in.files = memfs.New(p.program.files, memfs.Space{Bytes: p.opts.Limits.TmpBytes, Files: p.opts.Limits.TmpFiles}, fileOwner{in})
	in.memory.spare = &p.memory
	if p.opts.Budget != nil {
		in.memory.footprint, in.memory.awaitRoom = &p.footprint, in.awaitGrowth
	}
	in.memory.data = p.program.data
	in.memory.total = &p.memoryBytes
	in.memory.limit = uint64(p.opts.Limits.pages()) * pageSize
	in.stdout.limit, in.stderr.limit, in.logs.limit = p.opts.Limits.Output, p.opts.Limits.Output, p.opts.Limits.Output
	if p.opts.Deterministic {
		var seed [32]byte
		binary.LittleEndian.PutUint64(seed[:], p.opts.Seed)
		in.source = mathrand.NewChaCha8(seed)
	}
	return in
}

// startSteps are the start functions in their order, each with its name in errors. A command runs only the first.
var startSteps = []struct{ export, label string }{{meter.StartExport, "start function"}, {abi.Initialize, abi.Initialize}, {abi.Check, abi.Check}}

// start instantiates the module and runs its start functions. After an error the instance is closed.
func (in *instance) start(ctx context.Context, inv *host.Invocation, deadline int64) error {
	p, began := in.plugin, mono()
	defer func() { p.startCost.starting.Add(mono() - began) }()
	defer in.endBusy()
	if err := in.createModule(ctx, inv, deadline); err != nil {
		return err
	}
	for _, step := range startSteps {
		f := in.module.ExportedFunction(step.export)
		if f == nil || p.info.Command && step.export != meter.StartExport {
			continue
		}
		in.calls = callStack(f)
		if err := f.CallWithStack(&in.call, nil); err != nil {
			in.close()
			return fmt.Errorf("%s: %w", step.label, err)
		}
	}
	in.finishStart()
	p.startCost.memory.Store(in.startMemory)
	return nil
}

// createModule instantiates the module without running any of its code. After an error the instance is closed.
func (in *instance) createModule(ctx context.Context, inv *host.Invocation, deadline int64) error {
	p := in.plugin
	in.reset(inv)
	in.starting = true
	in.freezeTime()
	in.begin(ctx, 0, deadline)
	mod, err := p.program.runtime.InstantiateModule(experimental.WithMemoryAllocator(&in.call, &in.memory), p.program.code, p.moduleConfig(in))
	if err != nil {
		in.freeBuffers()
		in.memory.Free() // others would wait for it for ever
		return err
	}
	in.module = mod
	p.program.attachData(mod)
	in.counter, _ = mod.ExportedGlobal(meter.CounterExport).(api.MutableGlobal) // always there, except in benchmarks
	in.supply(0)
	in.handle = mod.ExportedFunction(abi.Handle)
	return nil
}

func (in *instance) finishStart() {
	if in.handle != nil {
		in.calls = callStack(in.handle)
	}
	in.starting, in.startUsedTmp = false, in.files.Peak.Files > 0
	in.startMemory = in.memory.counted
	in.files.KeepFolders()
	in.files.Reset()
	in.freeBuffers()
}

// moduleConfig gives the guest its clocks, random numbers and files.
func (p *Plugin) moduleConfig(in *instance) wazero.ModuleConfig {
	return wazero.NewModuleConfig().
		WithName("").
		WithFSConfig(in.mounts()).
		WithStartFunctions().
		WithRandSource(readerFunc(in.random)).
		WithWalltime(func() (int64, int32) {
			now := in.walltime()
			return now.Unix(), int32(now.Nanosecond())
		}, sys.ClockResolution(time.Microsecond)).
		WithNanotime(in.nanotime, sys.ClockResolution(time.Microsecond)).
		WithOsyield(func() {})
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }

// run makes one attempt and reports whether the instance may be used again.
func (in *instance) run(ctx context.Context, inv *host.Invocation, res *host.Result) (keep bool) {
	in.runs++
	wasWorn, hadFailed := in.isWorn(), in.hasFailed
	if in.workflows != nil && in.wasQuick {
		in.plugin.pool.admitWaiters(in.workflows)
	} else {
		in.plugin.pool.dismissWaiters(in.workflows)
	}
	remembers := in.plugin.opts.Instances != Warm
	isFull := remembers && !in.uncommitted.add(inv.Unit)
	in.reset(inv)
	in.freezeTime()
	in.catchUpTicks()
	in.awaitTurnIfGreedy()
	in.begin(ctx, in.plugin.opts.Limits.Fuel, 0)
	err := in.handle.CallWithStack(&in.call, in.stack[:])
	res.Fuel, res.Elapsed = in.end()
	in.wasQuick = res.Elapsed <= quickAttempt
	in.endLines()
	res.Settlement.Unit = inv.Unit
	if err != nil {
		in.settleError(res, err)
	} else {
		keep = in.settle(res, int32(in.stack[0]))
	}
	if in.rejectUnread(&res.Settlement) && !remembers { // its variables say that it has handled some of the messages
		keep = false
	}
	in.plugin.startCost.running.Add(int64(res.Elapsed))
	mayBeCrowded := wasWorn && res.Settlement.FailReason == model.ReasonMemoryLimit
	mayBeSpoiled := hadFailed && refusesRetry(inv, &res.Settlement)
	if mayBeCrowded {
		in.logRelease("it reached limits.memory on an instance that earlier attempts have grown")
		in.plugin.secondChances.add(inv)
		in.plugin.crowdings.note(mono())
	} else if mayBeSpoiled {
		in.plugin.askSecondOpinion(inv)
	}
	if mayBeCrowded || mayBeSpoiled {
		keep = false
		res.Settlement, res.Trap, err = released(inv.Unit).Settlement, "", errReleased
	}
	in.excuseFailure(res)
	in.collect(res)
	if res.Usage.Output > in.plugin.opts.Limits.Output {
		in.plugin.floods.note(mono())
	}
	in.shedWorkflows()
	in.memory.report(in.held.stack)
	in.addStopStack(ctx, res, err)
	in.files.Reset()
	in.freeBuffers()
	in.inv, in.effects = nil, nil // they belong to the caller again
	if remembers {
		in.uncommitted.addDeadLetters(inv.Unit, &res.Settlement)
	}
	if remembers && inv.ReportsCommits {
		res.OnCommit = &in.uncommitted
	} else if remembers && res.Settlement.Verdict == model.VerdictCommit {
		in.uncommitted.Committed(&res.Settlement)
	}
	return keep && !isFull && !in.discard && !in.leaksFiles() && !in.hasDeepStack()
}

// giveUp returns the result of an attempt whose instance failed to start. Its unit is released uncounted, since the handler
// never ran.
func (in *instance) giveUp(inv *host.Invocation, err error) host.Result {
	var res host.Result
	res.Fuel, res.Elapsed = in.end()
	in.settleError(&res, err)
	in.explainFileError(&res.Settlement)
	failed, elapsed := res.Settlement, res.Elapsed
	res.Settlement = model.Settlement{Unit: inv.Unit, Verdict: model.VerdictRelease}
	switch {
	case failed.Verdict == model.VerdictCommit:
		res.Fault = fmt.Errorf("%w: it exits with code 0 before its handler is called", model.ErrNotStarted)
	case failed.FailReason == model.ReasonDeadlineExceeded:
		res.Fault = fmt.Errorf("%w: %s: stopped after %v", model.ErrNotStarted, failed.FailReason, elapsed.Round(time.Second/10))
	case failed.Verdict == model.VerdictRollback:
		res.Fault = fmt.Errorf("%w: %s: %s", model.ErrNotStarted, failed.FailReason, failed.FailText)
	}
	in.collect(&res)
	return res
}

// reset makes the instance ready for inv. Nothing of the attempt before is left.
func (in *instance) reset(inv *host.Invocation) {
	in.attempt.reset(inv)
	in.memory.refused = false
	in.stdout.reset()
	in.stderr.reset()
	in.outLine.reset()
	in.errLine.reset()
	in.log = nil
	in.cuts.reset()
	in.dropComputed()
}

func (in *instance) close() {
	in.plugin.pool.dismissWaiters(in.workflows)
	if in.module != nil {
		_ = in.module.Close(context.Background()) // closing files in memory cannot fail
	}
	in.dropStack()
	in.freeBuffers()
}

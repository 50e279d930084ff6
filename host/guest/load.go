package guest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/api"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/runner/meter"
	"parley/internal/runner/outbound"
	"parley/sdk/abi"
)

// Load returns a plugin that is ready to run a module: it calls Check and then Start. An invalid module or option gives a
// broker.ErrInvalid that says what is wrong and what to do.
func Load(ctx context.Context, wasm []byte, opts Options) (*Plugin, error) {
	p, err := Check(wasm, opts)
	if err != nil {
		return nil, err
	}
	if err := p.Start(ctx); err != nil {
		_ = p.Close(ctx) // report the other error instead
		return nil, err
	}
	return p, nil
}

// Check validates a module and returns a plugin that cannot run until Start is called. It takes a fraction of Load's time, and returns
// the same errors.
func Check(wasm []byte, opts Options) (*Plugin, error) {
	opts, err := opts.withDefaults()
	if err != nil {
		return nil, refused(opts.Name, err)
	}
	g, err := programOf(wasm, opts.CacheDir, opts.TrustCache)
	if err != nil {
		return nil, refused(opts.Name, err)
	}
	p := &Plugin{
		opts: opts, program: g, argv: append([]string{programName}, opts.Args...),
		logs: newLogSink(opts.Log, opts.Name), key: keyOf(opts.Name),
		stop: make(chan struct{}), idled: make(chan struct{}, 1), finished: make(chan struct{}, 1),
	}
	p.httpRules = outbound.PluginRules(httpGrants(opts.Capabilities), opts.Limits.HTTP)
	p.footprint.budget, p.memory.budget = opts.Budget, opts.Budget
	if opts.Limits.HTTP.Time == 0 {
		p.httpRules.MaxTime = p.opts.Limits.Time
	}
	if opts.MaxInstances > 0 {
		p.slots = make(chan struct{}, opts.MaxInstances)
	}
	if p.info, err = describe(g.key.digest, wasm, g.module, opts.Limits); err != nil {
		_ = p.Close(context.Background()) // no attempt is running in it
		return nil, refused(opts.Name, err)
	}
	opts.Budget.join(p, true)
	return p, nil
}

// Start compiles the module, unless another plugin did, and starts an instance to verify that it starts. Close must not be called before
// it has returned. The error is that of Load.
func (p *Plugin) Start(ctx context.Context) error {
	if err := p.prepare(ctx); err != nil {
		return refused(p.opts.Name, err)
	}
	return nil
}

// maxWarmModules is how many modules may share code and still keep their first instances. Beyond it, instances would be most of their memory.
const maxWarmModules = 16

// prepare compiles and starts the module. The first plugin of a module keeps its first instance, within maxWarmModules. Others only verify that they
// start, unless that is already known, so that a thousand idle plugins cost neither memory nor time.
func (p *Plugin) prepare(ctx context.Context) error {
	first, err := p.program.compile(ctx, &p.opts)
	if err != nil {
		return err
	}
	p.opts.Budget.join(p, true)
	if !first && !p.hasStartupInputs() && p.program.startsWithin(p.opts.Limits) {
		return nil
	}
	if err := p.start(ctx); err != nil {
		return err
	}
	if !first || codes.users(p.program.sharedCode.key) > maxWarmModules || p.opts.Budget.sheds(p, p.memoryBytes.Load()) {
		p.CloseIdle(0)
	}
	if snapshotsAtLoad && p.mayHaveSnapshot() {
		p.CloseIdle(0)
		p.takeSnapshot()
	}
	return nil
}

func refused(name string, err error) error {
	if limit, ok := errors.AsType[limitError](err); ok {
		return limitError{refused(name, limit.error)}
	}
	if name == "" {
		return broker.ErrInvalid.With("%v", err)
	}
	return broker.ErrInvalid.With("plugin %s: %v", name, err)
}

// describe checks the module and returns its Info.
func describe(digest string, wasm []byte, module meter.Module, limits Limits) (Info, error) {
	info := Info{
		Digest: digest, Size: len(wasm), Checks: module.Checks, Limits: limits,
		Imports: module.Imports, Exports: module.Exports, Needs: capabilitiesOf(module.Imports),
	}
	_, handler := module.Export(abi.Handle)
	_, start := module.Export(abi.Start)
	info.Command = start && !handler
	if len(module.Memories) > 0 {
		info.Memory = module.Memories[0]
	}
	return info, cmp.Or(checkGoBuild(wasm, module), check(module, info, limits))
}

// leastStart is the minimum timeout of the first start, whatever the limits: the machine is busiest while many plugins load.
const leastStart = time.Second

// start makes the first instance, which stays in the pool. A command is started by its first message only.
func (p *Plugin) start(ctx context.Context) error {
	if p.info.Command {
		return nil
	}
	deadline := mono() + int64(max(p.opts.startTime(), leastStart))
	in, err := p.instantiate(ctx, nil, deadline, nil)
	if err != nil {
		res := in.giveUp(&host.Invocation{Unit: &model.Unit{}}, err)
		text := "the host interrupted it"
		if res.Fault != nil {
			text = strings.TrimPrefix(res.Fault.Error(), model.ErrNotStarted.Error()+": ")
		}
		if in.denied != "" && !strings.Contains(text, string(in.denied)) {
			text = "the plugin lacks the capability " + in.describeDenial() + ": " + text
		}
		return fmt.Errorf("it does not start: %s", strings.ReplaceAll(text, "\n", "; "))
	}
	dependsOnConfig := in.hostCalls > 0 || in.startUsedTmp || p.hasStartupInputs()
	if !dependsOnConfig {
		p.program.started(in.module)
	}
	if p.opts.Instances != PerAttempt {
		p.pool.put(in)
	} else {
		in.close()
	}
	return nil
}

// provide instantiates the modules that guests import.
func provide(ctx context.Context, r wazero.Runtime) error {
	modules := []struct {
		name string
		fill func(wazero.HostModuleBuilder)
	}{
		{abi.Module, exportFunctions},
		{wasiModule, exportWASI},
		{abortModule, exportAbort},
		{meter.CheckpointModule, exportCheckpoint},
	}
	for _, m := range modules {
		b := r.NewHostModuleBuilder(m.name)
		m.fill(b)
		if _, err := b.Instantiate(ctx); err != nil {
			return fmt.Errorf("host module %s: %w", m.name, err)
		}
	}
	return nil
}

// exportCheckpoint adds the function that metered code calls whenever a slice is used up.
func exportCheckpoint(b wazero.HostModuleBuilder) {
	b.NewFunctionBuilder().WithGoModuleFunction(api.GoModuleFunc(checkpoint), nil, nil).Export(meter.CheckpointName)
}

package guest

import (
	"parley/host"
	"parley/host/guest/internal/memfs"
	"parley/internal/model"
)

var _ host.Inspected = (*Plugin)(nil)

// Inspect implements host.Inspected.
func (p *Plugin) Inspect() host.Inspection {
	state, own := p.opts.HTTP.Inspect(&p.httpRules, p.Hide), &p.opts.Limits
	l := &state.Limits
	l.Time, l.Memory, l.Fuel, l.HostCalls = own.Time, int64(own.pages())*pageSize, int64(own.Fuel), own.HostCalls
	l.Effects, l.EffectBytes, l.Output = own.Effects, own.EffectBytes, own.Output
	l.TmpBytes, l.TmpFiles = own.TmpBytes, own.TmpFiles
	if p.info.Command {
		l.Reply = own.Reply
	}
	state.Memory, state.Warning, state.Waste = p.memoryBytes.Load(), p.startWarning(), p.waste(mono())
	state.CallsOut, state.IsIsolated, state.WaitsForMemory = p.CallsOut(), p.isIsolated(), p.WaitingForMemory()
	state.Idle, state.Busy, state.Compilation = p.Idle(), int(p.running.Load()), p.Compilation()
	state.SparesMade, state.SparesTaken = p.sparesMade.Load(), p.sparesTaken.Load()
	if b := p.opts.Budget; b != nil {
		state.DefaultBudget = b.IsDefault
		if p.running.Load() > 0 || p.WaitingForMemory() {
			state.MemoryHolders = b.holders()
		}
	}
	return state
}

// addUsage adds what the attempt used, besides its HTTP calls.
func (in *instance) addUsage(u *model.Usage) {
	u.Memory, u.HostCalls, u.Effects, u.EffectBytes = in.memory.peak, in.hostCalls, len(in.effects), in.effectBytes
	u.TmpBytes, u.TmpFiles = in.files.Peak.Bytes, in.files.Peak.Files
	if in.files.Exceeded == memfs.TempBytes {
		u.TmpBytes = in.plugin.opts.Limits.TmpBytes
	}
	if in.memory.refused {
		u.Memory = int64(in.memory.limit)
	}
	u.Output = int(max(in.stdout.total, in.stderr.total, int64(in.logs.bytes)+in.logs.cut))
}

// greaterUsage combines the runs of a command in one attempt, to each of which the limits apply on its own.
func greaterUsage(a, b model.Usage) model.Usage {
	return model.Usage{
		Memory: max(a.Memory, b.Memory), HostCalls: max(a.HostCalls, b.HostCalls), Effects: max(a.Effects, b.Effects),
		EffectBytes: max(a.EffectBytes, b.EffectBytes), Output: max(a.Output, b.Output), Reply: max(a.Reply, b.Reply),
		HTTPOpen: max(a.HTTPOpen, b.HTTPOpen), HTTPRequest: max(a.HTTPRequest, b.HTTPRequest), HTTPResponse: max(a.HTTPResponse, b.HTTPResponse),
		TmpBytes: max(a.TmpBytes, b.TmpBytes), TmpFiles: max(a.TmpFiles, b.TmpFiles),
	}
}

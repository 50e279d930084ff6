package guest

import (
	"context"

	"parley/host"
)

var _ host.Spared = (*Plugin)(nil)

// MakeSpare creates an instance unless an idle one exists. Commands get none, since their variables come with the message; nor do deterministic
// plugins, whose clock readings belong to an attempt. See host.Spared.
func (p *Plugin) MakeSpare(ctx context.Context) {
	p.running.Add(1)
	defer p.leave()
	if p.closing.Load() || p.info.Command || p.opts.Deterministic || p.pool.size() > 0 {
		return
	}
	if p.slots != nil {
		select {
		case p.slots <- struct{}{}:
			defer func() { <-p.slots }()
		default:
			return // the instance limit is reached
		}
	}
	started, fits := p.opts.Budget.reserve(p, nil)
	if !fits {
		return
	}
	defer started()
	in, err := p.replace(ctx, nil, min(p.opts.Limits.Time, leastStart))
	if err != nil {
		return // the next attempt hits the same error and reports it
	}
	in.spare = true
	p.sparesMade.Add(1)
	p.pool.put(in)
}

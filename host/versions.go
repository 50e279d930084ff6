package host

import (
	"errors"

	"parley/broker"
)

// Versioned is what a Runner may implement that shares the attempts between versions of its plugin.
type Versioned interface {
	// Version returns the digest of the version that shall make the attempt of inv. Run finds it in inv.Digest, and changes it there when another one
	// had to make the attempt.
	Version(inv *Invocation) string
	// Refused is told that the broker refused the effects with which a version on trial committed u (broker.Settlement.Trial).
	Refused(u *broker.Unit)
}

// newPlugin is r as a monitor keeps it.
func newPlugin(r Runner) *plugin {
	p := &plugin{runner: r, digest: r.Digest()}
	p.versions, _ = r.(Versioned)
	if c, ok := r.(Caller); ok {
		p.callsOut = c.CallsOut()
	}
	if i, ok := r.(Isolated); ok {
		p.isolated = i.IsIsolated()
	}
	return p
}

// digestFor is the digest of the module that shall make the attempt of inv.
func (p *plugin) digestFor(inv *Invocation) string {
	if head := inv.Unit.Messages[0].Journal; head != nil {
		return head.Digest
	}
	if p.versions == nil {
		return p.digest
	}
	return p.versions.Version(inv)
}

// refused tells the plugin of a commit on trial that failed. One that only came in the way of another reader did not.
func (m *monitor) refused(s *broker.Settlement, res *broker.SettleResult) {
	if !s.Trial || res.Consequence != broker.Refused || errors.Is(res.Err, broker.ErrGroupLocked) {
		return
	}
	if v := m.runner.Load().versions; v != nil {
		v.Refused(s.Unit)
	}
}

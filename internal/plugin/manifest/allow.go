package manifest

import "parley/internal/config"

// Allow grants the unrestricted plugin p everything that the manifest requests. Settings that p already has are kept. m
// may be nil.
func (m *Manifest) Allow(p *config.Plugin) error {
	if m == nil {
		return nil
	}
	all, _, _, err := m.configure(p.Config)
	if err != nil {
		return err
	}
	p.Config = all
	if p.Limits == (config.Limits{}) {
		p.Limits = m.Limits
	}
	if m.Capabilities != nil {
		p.Confined = true
		if p.Capabilities == nil {
			p.Capabilities = m.capabilitiesWith(grantsFor(all))
		}
	}
	return nil
}

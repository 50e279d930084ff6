package host

import "time"

// Load is the time from when a host took on a plugin until its first version had started.
type Load struct{ Start, End time.Time }

// Within returns how much of an attempt's wait was spent on the load, and how long before the attempt's start that ended. l may be nil.
func (l *Load) Within(wait time.Duration, start time.Time) (loading, sinceLoad time.Duration) {
	if l == nil {
		return 0, 0
	}
	sinceLoad = start.Sub(l.End)
	if sinceLoad >= wait {
		return 0, 0
	}
	return min(wait-sinceLoad, l.End.Sub(l.Start)), sinceLoad
}

// standIn is a Runner that holds the place of a plugin while it loads.
type standIn interface{ StandsIn() }

// noteLoad records the load that p begins, continues or ends. before is the version that it replaces, or nil.
func (p *plugin) noteLoad(before *plugin) *plugin {
	_, isLoading := p.runner.(standIn)
	wasLoading := before != nil && !before.loadingSince.IsZero()
	switch {
	case isLoading && wasLoading:
		p.loadingSince = before.loadingSince
	case isLoading:
		p.loadingSince = time.Now()
	case wasLoading:
		p.load = &Load{Start: before.loadingSince, End: time.Now()}
	}
	return p
}

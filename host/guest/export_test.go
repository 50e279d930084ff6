package guest

// TakeSnapshot takes one at once, and returns why the plugin has none or why its restores wait.
func (p *Plugin) TakeSnapshot() (obstacle string) {
	p.CloseIdle(0)
	p.takeSnapshot()
	return p.snapshots.lastObstacle()
}

// Restores counts the instances that came from a snapshot.
func (p *Plugin) Restores() int { return int(p.snapshots.restores.Load()) }

func (p *Plugin) HasSnapshot() bool {
	p.snapshots.mu.Lock()
	defer p.snapshots.mu.Unlock()
	return p.snapshots.current != nil
}

// ExpireSnapshot lets snapshotLife pass.
func (p *Plugin) ExpireSnapshot() {
	p.snapshots.mu.Lock()
	defer p.snapshots.mu.Unlock()
	p.snapshots.triedAt -= int64(snapshotLife)
	p.snapshots.expiry.Reset(0)
}

// Squeeze has the budget free what it can, as for an instance that does not fit.
func (b *Budget) Squeeze(except *Plugin) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.makeRoom(1, except, (*Plugin).held)
}

func (b *Budget) Uncounted() int64 { return b.recycled.Load() }

func Mappings() int64 { return mappings.Load() }

package cli

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"sync"
	"time"

	"parley/broker"
)

// followAgain is how long a host rests that could not find out, or fetch, what
// is deployed.
const followAgain = 2 * time.Second

// news are the plugins whose deployments may have changed.
type news struct {
	mu      sync.Mutex // guards plugins
	plugins map[string]bool
	there   chan struct{} // holds one while there are any
}

// tell adds a plugin; "" stands for all.
func (n *news) tell(plugin string) {
	n.mu.Lock()
	n.plugins[plugin] = true
	n.mu.Unlock()
	select {
	case n.there <- struct{}{}:
	default:
	}
}

// take returns what was told since the last call.
func (n *news) take() map[string]bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	told := maps.Clone(n.plugins)
	clear(n.plugins)
	return told
}

// follow switches plugins whenever another version is deployed, until ctx ends.
// Of many changes at once it takes the last one. It also retries plugins that did
// not start, and calls allStarted whenever there are none.
func (vs *versions) follow(ctx context.Context, allStarted func()) {
	n := news{plugins: map[string]bool{}, there: make(chan struct{}, 1)}
	var watch sync.WaitGroup
	defer watch.Wait()
	watch.Go(func() { _ = vs.store.WatchDeployments(ctx, n.tell) })
	for ctx.Err() == nil {
		var retry <-chan time.Time
		if at, pending := vs.nextStartRetry(); pending {
			retry = time.After(time.Until(at))
		} else {
			allStarted()
		}
		select {
		case <-n.there:
		case <-retry:
			vs.retryStarts(ctx)
			continue
		case <-vs.again:
			n.tell("")
			continue
		case <-ctx.Done():
			return
		}
		for plugin, err := range vs.followAll(ctx, n.take()) {
			if ctx.Err() != nil {
				return
			}
			vs.log.Warn("failed to fetch deployments; retrying", slog.String("plugin", plugin), slog.Any("error", err))
			time.AfterFunc(followAgain, func() { n.tell(plugin) })
		}
	}
}

// followAll has the plugins run what is deployed of which that was told, and
// returns those that have to be looked at again, "" for all.
func (vs *versions) followAll(ctx context.Context, told map[string]bool) map[string]error {
	failed := map[string]error{}
	all, err := vs.deployed(ctx, told[""])
	if err != nil {
		failed[""] = err
		return failed
	}
	for _, v := range vs.plugins {
		if !told[""] && !told[v.name] {
			continue
		}
		d, err := all[v.name], error(nil)
		if !told[""] {
			d, err = vs.store.Deployment(ctx, v.name)
		}
		if err == nil {
			err = vs.followOne(ctx, v, d)
		}
		if err != nil {
			failed[v.name] = err
		}
	}
	return failed
}

// deployed are the deployments of all plugins, by name, when they are wanted.
func (vs *versions) deployed(ctx context.Context, wanted bool) (map[string]broker.Deployment, error) {
	if !wanted {
		return nil, nil
	}
	list, err := vs.store.Deployments(ctx)
	all := make(map[string]broker.Deployment, len(list))
	for _, d := range list {
		all[d.Plugin] = d
	}
	return all, err
}

// followOne has one plugin run what is deployed. The error says that this is
// not known, or that the module cannot be had for now.
func (vs *versions) followOne(ctx context.Context, v *version, d broker.Deployment) error {
	d, err := vs.meet(ctx, v, d)
	if err != nil {
		return err
	}
	if t := v.trial; t != nil && d.Revision < t.number { // a trial's number is the revision that began it
		vs.log.Warn("Redis has no record of the trial of a plugin version; the trial ends", slog.String("plugin", v.name), slog.String("sha256", t.next.Digest()))
	}
	vs.endTrial(v, &d) // which was beside what runs until now
	vs.forgetRefusal(v, &d)
	if d.Revision == 0 {
		v.untried = 0 // trial numbers start again
		return nil
	}
	if err = vs.followVersion(ctx, v, &d); err != nil {
		return err
	}
	return vs.tryOut(ctx, v, &d)
}

func (vs *versions) followVersion(ctx context.Context, v *version, d *broker.Deployment) error {
	if vs.settled(v, d.Digest) {
		return nil
	}
	err := vs.bring(ctx, v, d.Digest)
	if err == nil {
		return vs.wake(v)
	}
	if vs.settled(v, d.Digest) {
		return nil // it cannot run here, which was told
	}
	return err
}

// wake lets a plugin receive whose version before this one did not start.
func (vs *versions) wake(v *version) error {
	for _, m := range vs.host.Monitors() {
		if m.Queue == v.queue && m.Paused {
			return vs.host.Activate(v.queue, true)
		}
	}
	return nil
}

// meet tells the deployment d of v which module the file names, when it does not
// know that, and returns it.
func (vs *versions) meet(ctx context.Context, v *version, d broker.Deployment) (broker.Deployment, error) {
	for {
		to, changed := d.Meet(v.source, !v.met)
		if !changed {
			v.met = true
			return d, nil
		}
		code, err := vs.modules.get(ctx, vs.store, v.source.Digest)
		if errors.Is(err, broker.ErrUnknownModule) { // somebody has emptied the folder of this host
			v.met = true
			return d, nil
		}
		if err == nil {
			_, err = vs.store.StoreModule(ctx, code)
		}
		if err == nil {
			to, err = vs.store.ChangeDeployment(ctx, d, to)
		}
		if err == nil {
			v.met = true
			return to, nil
		}
		if !errors.Is(err, broker.ErrDeployedMeanwhile) {
			return d, err
		}
		if d, err = vs.store.Deployment(ctx, v.name); err != nil {
			return d, err
		}
	}
}

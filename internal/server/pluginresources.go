package server

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/deploy"
	"parley/internal/runner/outbound"
	"parley/internal/runner/postgres"
	"parley/internal/runner/push"
)

// pluginResources is what all versions of one plugin share.
type pluginResources struct {
	entry   *config.Plugin
	secrets *guest.Secrets
	client  *outbound.Client
	inbox   *postgres.Inbox // nil without a database
}

// close is for a plugin without running attempts. Its successor may still use the client, which only loses its idle connections.
func (own *pluginResources) close() {
	own.client.Close()
	if own.inbox != nil {
		own.inbox.Close()
	}
}

// resourceSet has the resources of the plugins of one config file. That of a reload has only the new and changed plugins until it is adopted.
type resourceSet struct {
	*resources
	file    *config.File
	plugins map[string]*pluginResources // by name
}

func (r *resources) newSet(f *config.File) *resourceSet {
	return &resourceSet{r, f, map[string]*pluginResources{}}
}

// adopt makes set the current one, and adds the unchanged plugins to it.
func (r *resources) adopt(set *resourceSet) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range set.file.Plugins {
		name := set.file.Plugins[i].Name
		if own := r.current.plugins[name]; own != nil && set.plugins[name] == nil {
			set.plugins[name] = own
		}
	}
	r.current = set
}

// provide implements deploy.Options.Provide.
func (set *resourceSet) provide(i int) (func(*guest.Options), error) {
	own, err := set.open(i)
	return set.provider(own), err
}

func (r *resources) provider(own *pluginResources) func(*guest.Options) {
	return func(o *guest.Options) {
		o.Log, o.Peeker, o.Retainer = cmp.Or(r.opt.PluginLogger, r.log), r, r
		o.Secrets, o.HTTP, o.Budget = own.secrets, own.client, r.budget
	}
}

// open reads the secrets of plugin i, and returns them with its HTTP client.
func (set *resourceSet) open(i int) (*pluginResources, error) {
	values, err := set.readSecrets(i)
	if err != nil {
		return nil, err
	}
	set.mu.Lock()
	defer set.mu.Unlock()
	p := &set.file.Plugins[i]
	own := &pluginResources{entry: p, secrets: guest.NewSecrets(values), client: set.clientFor(p)}
	set.plugins[p.Name] = own
	return own, nil
}

// clientFor returns the running plugin's client if its options still fit, so that open circuit breakers stay open. The caller holds mu.
func (r *resources) clientFor(p *config.Plugin) *outbound.Client {
	if own := r.current.plugins[p.Name]; own != nil && own.entry.Queue == p.Queue && own.entry.OnUnavailable == p.OnUnavailable &&
		slices.Equal(own.entry.UnavailableStatuses, p.UnavailableStatuses) {
		return own.client
	}
	return r.newClient(p)
}

func (r *resources) newClient(p *config.Plugin) *outbound.Client {
	return outbound.NewClient(outbound.Options{
		Network: r.network, Unavailable: p.UnavailableStatuses, NoBreaker: p.OnUnavailable == "fail",
		OnCircuit: func(destination string, open bool, reason string) {
			r.circuitChanged(model.CircuitChange{
				Plugin: p.Name, Queue: broker.ParsePath(p.Queue).Entity, Destination: r.opt.Redactor.Redact(destination), Open: open, Reason: reason,
			})
		},
	})
}

func (set *resourceSet) readSecrets(i int) (map[string]string, error) {
	values, err := deploy.ReadSecrets(set.file, i, set.opt.Getenv)
	for _, value := range values {
		set.opt.Redactor.Add(value)
	}
	return values, err
}

// reloadSecrets leaves a plugin its current secrets if a new one is unreadable or invalid.
func (r *resources) reloadSecrets() (failed error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	set := r.current
	for i := range set.file.Plugins {
		own := set.plugins[set.file.Plugins[i].Name]
		if own == nil { // see Options.ManualModules
			continue
		}
		values, err := set.readSecrets(i)
		if err == nil {
			err = set.checkPushSecrets(i, values)
		}
		if err == nil {
			own.secrets.Replace(values)
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

// checkPushSecrets repeats the start-up checks of plugin i with other secrets, if it is a push plugin.
func (set *resourceSet) checkPushSecrets(i int, values map[string]string) error {
	p := &set.file.Plugins[i]
	if p.Push == nil {
		return nil
	}
	o := p.PushOptions()
	o.Secrets = guest.NewSecrets(values)
	if _, err := push.New(o); err != nil {
		return set.file.Refuse(fmt.Errorf("plugin %s: %w", p.Name, err), "plugins", i, "push")
	}
	return nil
}

// pushPlugins returns the wanted push plugins of the file.
func (set *resourceSet) pushPlugins(wanted func(i int) bool) (all []host.PluginConfig, err error) {
	for i := range set.file.Plugins {
		p := &set.file.Plugins[i]
		if p.Push == nil || !wanted(i) {
			continue
		}
		own, err := set.open(i)
		if err != nil {
			return nil, err
		}
		o := p.PushOptions()
		o.Secrets, o.Client = own.secrets, own.client
		runner, err := push.New(o)
		if err != nil {
			return nil, set.file.Refuse(err, "plugins", i, "push")
		}
		all = append(all, deploy.Activation(p, runner))
	}
	return all, nil
}

package config

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"parley/broker"
	"parley/host/guest"
	"parley/internal/model"
)

// PluginTemplate is one entry of plugin_templates: the grants, limits and queue settings of the plugins that deploys create under a prefix.
type PluginTemplate struct {
	Plugin                    // its Name is the prefix followed by *
	Queue             Queue   `yaml:"queue"`        // without a name
	MaxPlugins        *int    `yaml:"max_plugins"`  // 1,000 when nil
	ModuleBytes       *Size   `yaml:"module_bytes"` // 32 MiB when nil
	SecretKey         *Secret `yaml:"secret_key"`   // encrypts the plugins' own secrets; nil: they can have none
	PreviousSecretKey *Secret `yaml:"previous_secret_key"`
	MayReachPlugins   Switch  `yaml:"may_reach_plugins"` // see indirectWay

	Plans    map[string]Plan   `yaml:"plans"`
	Webhooks []TemplateWebhook `yaml:"webhooks"`
}

// TemplateWebhook is a webhook that each plugin of a template has. It has no queue, and its secrets are the names of the plugin's own.
type TemplateWebhook struct {
	Webhook
	Secret         string `yaml:"secret"`
	PreviousSecret string `yaml:"previous_secret"`
}

const templatesKey = "plugin_templates"

// The bounds of a template that states none.
const (
	defaultMaxPlugins  = 1000
	defaultModuleBytes = 32 << 20
	defaultQueueBytes  = 8 << 20 // of its messages, and of its finished jobs
	defaultStateBytes  = 1 << 20
	defaultMemory      = 128 << 20
	defaultTime        = 30 * time.Second
)

// boundedQueue returns the queue of one of t's plugins.
func (t *PluginTemplate) boundedQueue(name string) Queue {
	q := t.Queue
	q.Name, q.OnFullTarget = name, cmp.Or(q.OnFullTarget, "wait")
	q.MaxSize = cmp.Or(q.MaxSize, new(max(defaultQueueBytes, 2*orZero(q.MaxMessageSize))))
	q.MaxStateSize = cmp.Or(q.MaxStateSize, new(Size(defaultStateBytes)))
	if q.Jobs != nil {
		q.Jobs = new(*q.Jobs)
		q.Jobs.MaxFinishedBytes = cmp.Or(q.Jobs.MaxFinishedBytes, new(Size(defaultQueueBytes)))
	}
	return q
}

func (t *PluginTemplate) definition() broker.PluginTemplate {
	q := t.boundedQueue("")
	d := broker.PluginTemplate{
		Name: t.Name, Queue: q.settings(false),
		MaxPlugins: *cmp.Or(t.MaxPlugins, new(defaultMaxPlugins)), ModuleBytes: int(*cmp.Or(t.ModuleBytes, new(Size(defaultModuleBytes)))),
	}
	for name, plan := range t.Plans {
		if d.Plans == nil {
			d.Plans = map[string]broker.PluginPlan{}
		}
		own := (&PluginTemplate{Queue: plan.Queue, ModuleBytes: plan.ModuleBytes}).definition()
		d.Plans[name] = broker.PluginPlan{ModuleBytes: own.ModuleBytes, Queue: own.Queue, HasStatedSize: plan.Queue.MaxMessageSize != nil}
	}
	return d
}

// ForPlugin returns f as if its only plugin and queue were the one of that name from template i. Errors in it have the template's lines.
func (f *File) ForPlugin(i int, name string) *File { return f.ForPlan(i, name, "") }

// ForPlan is ForPlugin for a plugin on a plan, which the template must have.
func (f *File) ForPlan(i int, name, plan string) *File {
	t, _ := f.PluginTemplates[i].OnPlan(plan)
	p, one := t.Plugin, *f
	p.Name, p.Queue, p.Template = name, name, t.Name
	p.Limits.Memory, p.Limits.Time = cmp.Or(p.Limits.Memory, new(Size(defaultMemory))), cmp.Or(p.Limits.Time, new(Duration(defaultTime)))
	for _, own := range []guest.Capability{guest.State, guest.Clock, guest.Random, guest.ToQueue + guest.Capability(name), guest.ToSignal + guest.Capability(name)} {
		if !slices.Contains(p.Capabilities, string(own)) {
			p.Capabilities = append(slices.Clip(p.Capabilities), string(own))
		}
	}
	one.Plugins, one.Queues, one.PluginTemplates = []Plugin{p}, []Queue{t.boundedQueue(name)}, nil
	if entry := f.node([]any{templatesKey, i}); entry != nil {
		listOf := func(n *yaml.Node) *yaml.Node {
			return &yaml.Node{Kind: yaml.SequenceNode, Line: n.Line, Content: []*yaml.Node{n}}
		}
		if own := f.planNode(i, plan); own != nil {
			entry = &yaml.Node{Kind: yaml.MappingNode, Line: own.Line, Content: slices.Concat(own.Content, unaliased(entry).Content)}
		}
		one.root = new(*unaliased(f.root))
		first := []*yaml.Node{
			{Value: "plugins"}, listOf(entry), {Value: "queues"}, listOf(cmp.Or(child(entry, "queue"), entry)), {Value: "webhooks"}, cmp.Or(child(entry, "webhooks"), entry),
		}
		one.root.Content = append(first, one.root.Content...) // child takes the first of two equal keys
	}
	return &one
}

// anyPlugin is ForPlan with a name that stands for all of template i, and with that plugin's webhooks in place of the file's.
func (f *File) anyPlugin(i int, plan string) *File {
	t := &f.PluginTemplates[i]
	one := f.ForPlan(i, strings.TrimSuffix(t.Name, "*")+"NAME", plan)
	one.Webhooks = nil
	for _, w := range t.Webhooks {
		w.Queue, w.Webhook.Secret = one.Queues[0].Name, &Secret{} // templateWebhook checks both
		one.Webhooks = append(one.Webhooks, w.Webhook)
	}
	return one
}

// templateReachedBy returns a template that has a name in common with a name or a prefix followed by *, or "".
func templateReachedBy(templates []PluginTemplate, pattern string) string {
	prefix, isPrefix := strings.CutSuffix(pattern, "*")
	for i := range templates {
		name := templates[i].Name
		if (broker.PluginTemplate{Name: name}).Matches(prefix) || isPrefix && strings.HasPrefix(name, prefix) {
			return name
		}
	}
	return ""
}

// templates checks the list plugin_templates, and keeps the file's own plugins out of them.
func (c *checker) templates() {
	all := c.f.PluginTemplates
	if len(all) > model.MaxPluginTemplates {
		c.bad(fmt.Sprintf("a file can have %d plugin templates, and this has %d; give several plugins one prefix", model.MaxPluginTemplates, len(all)), templatesKey)
		return
	}
	for i := range all {
		c.templateKeys(i)
		if other := templateReachedBy(all[:i], all[i].Name); other != "" {
			c.bad(fmt.Sprintf("plugin template %q overlaps %q, so a name could match both; change one prefix", all[i].Name, other), templatesKey, i, "name")
		}
		if c.err != nil {
			return
		}
		for _, plan := range append([]string{""}, slices.Sorted(maps.Keys(all[i].Plans))...) {
			c.templateQueue(i, plan)
			one := newChecker(c.f.anyPlugin(i, plan))
			one.queues()
			one.plugins()
			one.webhooks()
			one.databaseGrant(0)
			one.outbound()
			c.err = cmp.Or(c.err, one.err)
		}
		c.refuse(model.CheckDefinitions(&broker.Definitions{PluginTemplates: []broker.PluginTemplate{all[i].definition()}}), templatesKey, i)
	}
	for i := range all {
		for j, grant := range all[i].Capabilities {
			c.refuse(c.f.checkTemplateGrant(grant), templatesKey, i, "capabilities", j)
			if way := c.f.indirectWay(grant); way != "" && !all[i].MayReachPlugins {
				c.bad(fmt.Sprintf("%s lets one plugin of the template %q reach another, since %s; narrow the grant, or write may_reach_plugins: on", grant, all[i].Name, way),
					templatesKey, i, "capabilities", j)
			}
		}
	}
	for i, p := range c.f.Plugins {
		if t := cmp.Or(templateReachedBy(all, p.Name), templateReachedBy(all, p.Queue)); t != "" {
			c.bad(fmt.Sprintf("the name or queue of plugin %s matches the template %q, whose plugins it would take over; rename it", p.Name, t), "plugins", i)
		}
	}
}

// templateKeys checks what differs from an entry of plugins.
func (c *checker) templateKeys(i int) {
	t := &c.f.PluginTemplates[i]
	c.name(templatesKey, i, "name", t.Name, func(name string) error {
		bare := (&PluginTemplate{Plugin: Plugin{Name: name}}).definition()
		return model.CheckDefinitions(&broker.Definitions{PluginTemplates: []broker.PluginTemplate{bare}})
	})
	c.atLeast(t.MaxPlugins, 1, templatesKey, i, "max_plugins")
	switch {
	case t.Source != "":
		c.bad("a template has no source; parley plugin deploy gives each of its plugins a module", templatesKey, i, "source")
	case t.Push != nil:
		c.bad("a template cannot have push, since its plugins run modules; use an entry of plugins", templatesKey, i, "push")
	case t.PreviousSecretKey != nil && t.SecretKey == nil:
		c.bad("previous_secret_key needs secret_key", templatesKey, i, "previous_secret_key")
	}
	for j := range t.Webhooks {
		c.templateWebhook(t, &t.Webhooks[j], templatesKey, i, "webhooks", j)
	}
}

func (c *checker) templateQueue(i int, plan string) {
	at := []any{templatesKey, i, "queue"}
	if plan != "" {
		at = []any{templatesKey, i, "plans", plan, "queue"}
	}
	switch t, _ := c.f.PluginTemplates[i].OnPlan(plan); {
	case t.Queue.Name != "":
		c.bad("a template's queue has no name, since each plugin gets a queue of its own name; remove it", append(at, "name")...)
	case t.Queue.ArchiveDatabase != "" || orZero(t.Queue.Jobs).History != nil:
		c.bad("a template's queue cannot keep its history or archive in a database, where a later plugin of the same name would find it; remove that key", at...)
	}
}

// templateWebhook checks what differs from an entry of webhooks. It quotes no secret's name, which may be the secret by mistake.
func (c *checker) templateWebhook(t *PluginTemplate, w *TemplateWebhook, at ...any) {
	isOwn := func(name string) bool {
		_, isShared := t.Secrets[name]
		return !isShared && CheckCapability(string(guest.SecretOf)+name) == nil
	}
	switch {
	case w.Queue != "":
		c.bad("a template's webhook has no queue, since it feeds that of each plugin; remove it", append(at, "queue")...)
	case !isOwn(w.Secret) || w.PreviousSecret != "" && !isOwn(w.PreviousSecret):
		c.bad("secret and previous_secret of a template's webhook name a secret that each plugin gets from parley plugin set, and none that the template shares; "+
			"write a name such as GITHUB_HOOK", at...)
	case t.SecretKey == nil:
		c.bad("a template with webhooks needs secret_key, which encrypts each plugin's secret", at...)
	}
}

// checkTemplateGrant rejects a grant by which one plugin could reach the queue of another.
func (f *File) checkTemplateGrant(grant string) error {
	kind, target, _ := strings.Cut(grant, ":")
	targets, remedy := []string{target}, "name other queues; each plugin may send to its own without a grant"
	switch guest.Capability(kind + ":") {
	case guest.ToQueue, guest.ToTopic, guest.ToSignal:
	case guest.ToDatabase:
		i, err := f.FindDatabase(target)
		if err != nil || !f.Databases[i].Outbox {
			return err
		}
		if targets, remedy = f.Databases[i].OutboxQueues, "limit that database's outbox_queues to other queues"; targets == nil {
			targets = []string{"*"}
		}
	default:
		if slices.Contains(guest.Capabilities(), guest.Capability(grant)) {
			return fmt.Errorf("a template cannot grant %s, which reaches the queues of other plugins; remove it", grant)
		}
		return nil
	}
	for _, target := range targets {
		if t := templateReachedBy(f.PluginTemplates, target); t != "" {
			return fmt.Errorf("%s would let a plugin reach the queues of the template %q; %s", grant, t, remedy)
		}
	}
	return nil
}

// indirectWay says how a grant leads to the queue of a template's plugin through other entities, or returns "".
func (f *File) indirectWay(grant string) string {
	if grant == string(guest.ToService)+"*" {
		return "it covers any service that a plugin's queue has or gets"
	}
	next := map[string][]string{} // by the name of a queue or topic: where its messages can go
	for i := range f.Queues {
		next[f.Queues[i].Name] = []string{f.Queues[i].ForwardTo, f.Queues[i].ForwardDeadTo}
	}
	for _, t := range f.Topics {
		for i := range t.Subscriptions {
			next[t.Name] = append(next[t.Name], t.Subscriptions[i].ForwardTo, t.Subscriptions[i].ForwardDeadTo)
		}
	}
	grants := func(kind guest.Capability, name string) bool {
		return guest.Capability(grant).Grants(kind + guest.Capability(name))
	}
	reached := slices.DeleteFunc(slices.Sorted(maps.Keys(next)), func(name string) bool { return !grants(guest.ToQueue, name) && !grants(guest.ToTopic, name) })
	for _, s := range f.Services {
		if name := "service " + s.Name; grants(guest.ToService, s.Name) {
			reached, next[name] = append(reached, name), []string{s.Queue}
		}
	}
	for i := 0; i < len(reached); i++ {
		for _, to := range next[reached[i]] {
			if to != "" && templateReachedBy(f.PluginTemplates, to) != "" && next[to] == nil {
				return fmt.Sprintf("%s leads to the queue %s", reached[i], to)
			}
			if !slices.Contains(reached, to) {
				reached = append(reached, to)
			}
		}
	}
	return ""
}

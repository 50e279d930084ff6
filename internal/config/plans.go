package config

import (
	"fmt"
	"reflect"
	"slices"

	"go.yaml.in/yaml/v3"
)

// Plan is one entry of a template's plans. After Parse it also has the template's values for the keys that it does not state.
type Plan struct {
	Limits      Limits `yaml:"limits" ifblank:"those of the template apply"`
	MaxReaders  *int   `yaml:"max_queue_readers" ifblank:"that of the template applies"`
	ModuleBytes *Size  `yaml:"module_bytes"`
	Queue       Queue  `yaml:"queue"`
}

// maxPlans bounds the work of merging, and the size of a template in the catalog.
const maxPlans = 20

// OnPlan returns t with the values of a plan, and whether it has that plan. The plan "" is the template itself.
func (t PluginTemplate) OnPlan(name string) (*PluginTemplate, bool) {
	plan, found := t.Plans[name]
	if found {
		t.Limits, t.MaxReaders, t.ModuleBytes, t.Queue = plan.Limits, plan.MaxReaders, plan.ModuleBytes, plan.Queue
	}
	return &t, found || name == ""
}

// appliedPlans returns the plans without the keys that only a host reads.
func (t *PluginTemplate) appliedPlans() (plans map[string]Plan) {
	for name, plan := range t.Plans {
		if plans == nil {
			plans = map[string]Plan{}
		}
		plans[name] = Plan{ModuleBytes: plan.ModuleBytes, Queue: plan.Queue}
	}
	return plans
}

// mergePlans merges each plan with its template, as an environment is merged with the top level.
func (f *File) mergePlans(d *decoder) error {
	keys, _ := keysOf(reflect.TypeFor[Plan]())
	for i := range f.PluginTemplates {
		plans := f.PluginTemplates[i].Plans
		if len(plans) > maxPlans {
			return f.Refuse(fmt.Errorf("a template can have %d plans, and this has %d; remove some", maxPlans, len(plans)), templatesKey, i, "plans")
		}
		for name := range plans {
			entry := unaliased(f.node([]any{templatesKey, i}))
			pairs, _ := d.pairs(entry, "") // it has been decoded
			merged, err := withPairs(entry, slices.DeleteFunc(pairs, func(p pair) bool { return keys[p.name] == nil })), error(nil)
			if own := f.planNode(i, name); own != nil {
				merged, err = d.override(merged, own, "plan "+name)
			}
			var plan Plan
			if err == nil {
				err = d.document(merged, &plan)
			}
			if err != nil {
				return err
			}
			plans[name] = plan
		}
	}
	return nil
}

// planNode returns the mapping of a plan of template i, or nil if it has none.
func (f *File) planNode(i int, name string) *yaml.Node {
	if n := f.node([]any{templatesKey, i, "plans", name}); n != nil && unaliased(n).Kind == yaml.MappingNode {
		return unaliased(n)
	}
	return nil
}

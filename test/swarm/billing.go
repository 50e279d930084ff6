package main

import (
	"fmt"
	"time"

	"parley/api"
	"parley/internal/model"
)

// With the feature plans, tenants change their plans while they work. The max_size of a tenant's queue tells its plan.
var queueMiBOfPlan = map[string]int{"": 8, "free": 2, "pro": 16}

func (p *plan) addPlans(template map[string]any) {
	d, plans := newDice(p.seed, "plans"), map[string]any{}
	for _, name := range []string{"free", "pro"} {
		plans[name] = map[string]any{
			"max_queue_readers": d.between(1, 6), "limits": map[string]any{"time": pick(d, "20s", "60s")},
			"queue": map[string]any{"max_size": fmt.Sprint(queueMiBOfPlan[name], "MiB")},
		}
	}
	template["plans"] = plans
}

func (w *world) changePlan(tenant, plan string) {
	_, _ = w.admin().SetPluginValues(w.ctx, api.PluginValuesRequest{Plugin: tenant, Plan: &plan, Wait: 10 * time.Second}) // either outcome must pass checkPlans
}

// checkPlans finds a change of plan that a fault has left half done.
func (w *world) checkPlans() (problems []string, err error) {
	for _, name := range tenants {
		d, err := w.broker.Deployment(w.ctx, name)
		if err != nil || d.Own == nil {
			return []string{"rule 4: there is no plugin " + name}, err
		}
		q, err := w.broker.Queue(w.ctx, name)
		if err != nil {
			return nil, err
		}
		if q.MaxSize != queueMiBOfPlan[d.Own.Plan]<<20 {
			problems = append(problems, fmt.Sprintf("%s has the plan %q, and a queue of %d bytes", name, d.Own.Plan, q.MaxSize))
		}
	}
	return problems, nil
}

// checkUsage compares the tenants' usage with their answers, one of which each commit has sent. A kill may lose usage, but not that of the last message.
func (w *world) checkUsage() (problems []string, err error) {
	found, err := w.broker.Peek(w.ctx, answers, 0, 250)
	if err != nil {
		return nil, err
	}
	page, err := w.admin().PluginUsage(w.ctx, api.UsageRequest{From: time.Now().UTC().AddDate(0, 0, -1).Format(time.DateOnly)})
	commits, billed := map[string]int64{}, map[string]int64{}
	for i := range found {
		commits[found[i].Properties[model.PropertyPlugin]]++
	}
	for _, u := range page.Days {
		billed[u.Plugin] += u.Messages
	}
	for _, name := range tenants {
		// A commit that Redis has lost has left no answer, and neither has one whose answer was in transmission when its tenant was deleted.
		isKnown := len(w.every(lostWrites)) == 0 && name != leavingTenant
		if billed[name] == 0 || isKnown && billed[name] > commits[name] {
			problems = append(problems, fmt.Sprintf("%s has committed %d messages, and its usage has %d", name, commits[name], billed[name]))
		}
	}
	return problems, err
}

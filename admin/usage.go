package admin

import (
	"cmp"
	"context"
	"slices"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

const maxUsagePage = 1000

// PluginUsage returns a page of what plugins have used, with a row for each plugin and day that has any. It covers deleted plugins too.
func (a *Admin) PluginUsage(ctx context.Context, req api.UsageRequest) (api.UsagePage, error) {
	page := api.UsagePage{Days: []api.PluginUsage{}}
	if err := mayList(ctx); err != nil {
		return page, err
	}
	isServed, err := a.pluginScope(ctx)
	inScope := func(plugin string) bool {
		_, isOfTemplate := a.broker.TemplatePlugins().TemplateFor(plugin)
		return isServed(plugin) || isOfTemplate && principal(ctx).InScope(plugin)
	}
	if err != nil || req.Plugin != "" && !inScope(req.Plugin) {
		return page, cmp.Or(err, mayRead(ctx, wholeNamespace))
	}
	limit := cmp.Or(req.Limit, maxUsagePage)
	if limit < 1 || limit > maxUsagePage {
		return page, broker.ErrInvalid.With("the limit must be 1 to %d, got %d", maxUsagePage, limit)
	}
	from, to, err := a.usageDays(ctx, &req)
	for on := from; err == nil && !on.After(to) && len(page.Days) <= limit; on = on.AddDate(0, 0, 1) {
		day := on.Format(time.DateOnly)
		if day < req.After[:min(len(req.After), len(day))] {
			continue
		}
		var found []model.PluginUsage
		found, err = a.broker.Activity().Usage(ctx, on, req.Plugin, func(names []string) []string {
			names = slices.DeleteFunc(names, func(name string) bool { return day+name <= req.After || !inScope(name) })
			return names[:min(len(names), limit+1-len(page.Days))]
		})
		for _, u := range found {
			page.Days = append(page.Days, api.PluginUsage{
				Day: day, Plugin: u.Plugin, Attempts: u.Attempts, Failed: u.Failed, Messages: u.Messages, HandlerMS: u.HandlerTime.Milliseconds(), Fuel: u.Fuel, HTTPCalls: u.HTTPCalls,
			})
		}
	}
	if len(page.Days) > limit {
		page.Days, page.Next = page.Days[:limit], page.Days[limit-1].Day+page.Days[limit-1].Plugin
	}
	return page, err
}

// usageDays rejects days that have expired, since a bill would lack them in silence.
func (a *Admin) usageDays(ctx context.Context, req *api.UsageRequest) (from, to time.Time, err error) {
	now, err := a.broker.Activity().Now(ctx)
	today := now.UTC().Truncate(24 * time.Hour)
	to, toErr := time.Parse(time.DateOnly, cmp.Or(req.To, today.Format(time.DateOnly)))
	from, fromErr := time.Parse(time.DateOnly, cmp.Or(req.From, to.Format("2006-01")+"-01"))
	switch oldest := today.AddDate(0, 0, -model.UsageDays); {
	case err != nil:
	case toErr != nil || fromErr != nil || from.After(to):
		err = broker.ErrInvalid.With("from and to must be days such as %s, the earlier one first; got %.40q and %.40q", today.Format(time.DateOnly), req.From, req.To)
	case from.Before(oldest):
		err = broker.ErrInvalid.With("usage is kept for %d days, so from must be %s or later", model.UsageDays, oldest.Format(time.DateOnly))
	case to.After(today.AddDate(0, 0, 1)): // the clock may have been read a moment before midnight
		to = today.AddDate(0, 0, 1)
	}
	return from, to, err
}

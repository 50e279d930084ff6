package admin

import (
	"context"
	"fmt"
	"time"

	"parley/api"
	"parley/broker"
	"parley/host/guest"
	"parley/internal/diagnose/stranded"
	"parley/internal/model"
	"parley/internal/text/english"
	"parley/internal/workflow"
	"parley/internal/workflow/journal"
)

// The count follows a rollback that somebody waits for, so it is bounded.
const (
	maxSearchedJobs   = 20_000
	minChildCountTime = 5 * time.Second // also for a rollback that does not wait for hosts
)

// childCount counts the started children on a withdrawn version, with the check that hosts make when they deliver one.
type childCount struct {
	admin     *Admin
	withdrawn *model.HeldVersion
	deployed  string // its digest

	plugin *guest.Plugin // nil until a child is found, since most rollbacks have none
	target *workflow.Target

	started, staying int
}

// stayingChildWarnings says how many children a rollback leaves on withdrawn versions.
func (a *Admin) stayingChildWarnings(ctx context.Context, d *model.Deployment, wait time.Duration) (warnings []string) {
	ctx, cancel := context.WithTimeout(ctx, max(wait, minChildCountTime))
	defer cancel()
	held, _ := a.broker.HeldVersions(ctx) // the rollback has succeeded, and must not report the opposite
	for i := range held {
		v := &held[i]
		if v.Plugin != d.Plugin || v.Jobs == 0 || !stranded.IsWithdrawn(d, v.Digest) {
			continue
		}
		count := childCount{admin: a, withdrawn: v, deployed: d.Digest}
		err := count.search(ctx)
		if count.plugin != nil {
			_ = count.plugin.Close(context.WithoutCancel(ctx)) // nothing runs in it
		}
		if count.staying > 0 {
			warnings = append(warnings, fmt.Sprintf("%d of %s will stay with their parents on version %s, because version %s would not continue those parents, or start each of their children with the same type and input",
				count.staying, english.Plural(count.started, "started child job"), model.ShortDigest(v.Digest), model.ShortDigest(d.Digest)))
		}
		if err != nil {
			warnings = append(warnings, fmt.Sprintf("not all jobs of version %s were checked for children that stay on it (%s); run %s",
				model.ShortDigest(v.Digest), sharedText(err), english.Command("job upgrade %s --dry-run", v.Queue)))
		}
	}
	return warnings
}

// search visits the version's workflows. Most parents wait, so it rarely has to read a backlog.
func (c *childCount) search(ctx context.Context) error {
	seen, searched := map[string]bool{}, 0
	for _, status := range []broker.JobStatus{broker.JobWaiting, broker.JobRunning, ""} {
		for cursor := ""; int64(len(seen)) < c.withdrawn.Jobs; {
			page, err := c.admin.broker.ListJobs(ctx, c.withdrawn.Queue, status, cursor, model.MaxJobPage)
			if err != nil {
				return err
			}
			for i := range page.Jobs {
				job := &page.Jobs[i]
				if job.Version != c.withdrawn.Digest || !workflow.IsUnfinished(job) || seen[job.UID] {
					continue
				}
				seen[job.UID] = true
				if err := c.addChildrenOf(ctx, job); err != nil && !isJobGone(err) {
					return err
				}
			}
			if cursor = page.Next; cursor == "" {
				break
			}
			if searched += len(page.Jobs); searched >= maxSearchedJobs {
				return fmt.Errorf("the search ends after %d jobs", maxSearchedJobs)
			}
		}
	}
	return nil
}

func (c *childCount) addChildrenOf(ctx context.Context, parent *broker.Job) error {
	queue := c.withdrawn.Queue
	history, err := journal.Read(ctx, c.admin.broker, queue, parent.ID, parent.UID)
	if err != nil || len(workflow.TiedChildren(history, queue)) == 0 {
		return err
	}
	if c.plugin == nil {
		if err := c.loadDeployed(ctx); err != nil {
			return err
		}
	}
	started, staying, err := c.target.CountChildren(ctx, parent, history)
	c.started += started
	c.staying += staying
	return err
}

func (c *childCount) loadDeployed(ctx context.Context) error {
	module, err := c.admin.broker.Module(ctx, c.deployed)
	if err != nil {
		return err
	}
	_, options, err := c.admin.loadUnconfigured(ctx, &api.ReplayRequest{Plugin: c.withdrawn.Plugin, Module: module})
	if err != nil {
		return err
	}
	if c.plugin, err = guest.Load(ctx, module, options); err != nil {
		return err
	}
	c.target = c.admin.moveTarget(c.withdrawn.Queue, c.plugin)
	return nil
}

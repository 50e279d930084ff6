package remote

import (
	"context"
	"fmt"
	"iter"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/config/hostsettings"
	"parley/internal/hidden/inadmin"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/model/caller"
	"parley/internal/plugin/deploy"
	"parley/internal/plugin/manifest"
	"parley/internal/server/authorized"
	"parley/internal/text/english"
)

// Local returns use cases that run in this process, for the principal of their context. cacheDir is for compiled code, and may be empty.
func Local(layer *authorized.Layer, cacheDir func() string) *UseCases {
	cases := new(UseCases)
	for _, h := range cases.bindings(local{layer, cacheDir}) {
		h.setLocal()
	}
	return cases
}

// local adapts the use cases whose arguments or results are not plain data, and adds those that only the command line has.
type local struct {
	*authorized.Layer
	cacheDir func() string
}

// unbound is for reading the table without calling its implementations.
var unbound = local{Layer: new(authorized.Layer)}

func mayManageAll(ctx context.Context) error {
	return caller.Principal(ctx).Check(api.PermissionManage, "")
}

func (l local) Namespace(context.Context) (string, error) { return l.Client().Namespace(), nil }

// Target needs no permission, like Namespace: every caller must be able to check where it is.
func (l local) Target(ctx context.Context, redisID string) (hostsettings.Target, error) {
	stored, err := inclient.Store(l.Client()).HostSettings(ctx)
	return hostsettings.TargetOf(hostsettings.Decode(stored), redisID), err
}

func (l local) PendingSettings(ctx context.Context, file hostsettings.Report) ([]string, error) {
	if err := mayManageAll(ctx); err != nil {
		return nil, err
	}
	stored, err := inclient.Store(l.Client()).HostSettings(ctx)
	hosts := hostsettings.Decode(stored)
	lines := hostsettings.Pending(file, hosts)
	for _, queue := range hostsettings.QueuesLeft(file, hosts) {
		if work := l.workOn(ctx, queue); work != "" {
			lines = append(lines, fmt.Sprintf("this file leaves queue %s without a plugin, and it has %s: keep a plugin on it until they are done", queue, work))
		}
	}
	for _, queue := range hostsettings.QueuesLosingGrants(file, hosts) {
		if work := l.workOn(ctx, queue); work != "" {
			lines = append(lines, fmt.Sprintf("this file takes a grant from the plugin of queue %s, which has %s: a waiting workflow needs the grants of its own version", queue, work))
		}
	}
	return lines, err
}

// workOn returns "" for a queue that is empty or cannot be read.
func (l local) workOn(ctx context.Context, queue string) string {
	b := inclient.Store(l.Client())
	q, err := b.Queue(ctx, queue)
	if err != nil || q.ForwardTo != "" {
		return ""
	}
	n := q.Counts
	waiting, noun := n.Ready+n.Locked+n.Retrying+n.Scheduled+n.Deferred, "message"
	if q.Jobs.On() {
		if jobs, err := b.JobHistory().CountUnfinished(ctx, queue); err == nil {
			waiting, noun = jobs, "unfinished job"
		}
	}
	var parts []string
	for i, count := range []int64{waiting, q.Open, n.DeadLetter} {
		if count > 0 {
			parts = append(parts, english.Plural(count, []string{noun, "open dialog", "dead letter"}[i]))
		}
	}
	return strings.Join(parts, ", ")
}

func (l local) RunResubmit(ctx context.Context, job api.ResubmitJob, opt api.ResubmitOptions) (api.ResubmitJob, api.ResubmitSummary, error) {
	summary, err := l.Admin.RunResubmit(ctx, &job, opt)
	return job, summary, err
}

func (l local) StartBulkAction(ctx context.Context, req api.BulkRequest, started func(api.BulkAction)) (api.BulkAction, error) {
	action, run, err := l.Admin.StartBulkAction(ctx, req)
	if err != nil {
		return action, err
	}
	started(action)
	return run(ctx), nil
}

func (l local) ResumeBulkAction(ctx context.Context, id string, started func(api.BulkAction)) (api.BulkAction, error) {
	action, run, err := l.Admin.ResumeBulkAction(ctx, id)
	if err != nil {
		return action, err
	}
	started(action)
	return run(ctx), nil
}

// StartJob also sends the signal, unless that is nil.
func (l local) StartJob(ctx context.Context, queue string, m api.Outgoing, signal *api.Signal) (api.Job, error) {
	opt := api.SendOptions{Signal: signal}
	if signal != nil && signal.Key != "" { // as in the client's StartAndSignalJob, which takes no owner
		opt.IdempotencyKey, opt.AnyContent = "signal/"+m.MessageID+"\n"+signal.Name+"\n"+signal.Key, true
	}
	return l.StartJobWith(ctx, queue, opt, m)
}

func (l local) JobFailures(ctx context.Context, ref api.JobRef) ([]api.PluginFailure, error) {
	job, err := l.JobWithSteps(ctx, ref)
	if err != nil {
		return nil, err
	}
	return l.Admin.JobFailures(ctx, &job)
}

func (l local) WatchJob(ctx context.Context, ref api.JobRef, seen func(api.Job) error) error {
	job, err := l.Job(ctx, ref)
	if err != nil {
		return err
	}
	return each(l.Client().WatchJob(ctx, job.JobRef), seen)
}

func (l local) FollowJobOutput(ctx context.Context, req api.JobOutputRequest, seen func(api.JobOutput) error) error {
	if _, err := l.JobOutput(ctx, req); err != nil {
		return err
	}
	if req.After == "" { // the id alone might name another sender's job by now
		return broker.ErrInvalid.With("following a job's output needs the position of a page")
	}
	return each(l.Client().FollowJobOutput(ctx, req.JobRef, req.After), seen)
}

func each[T any](all iter.Seq2[T, error], seen func(T) error) error {
	for item, err := range all {
		if err == nil {
			err = seen(item)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// UpgradeJobs replays without config and secrets if configured is nil.
func (l local) UpgradeJobs(ctx context.Context, req api.UpgradeRequest, configured *Configured, report func(api.JobUpgrade) error) error {
	if configured == nil {
		return l.Admin.UpgradeJobs(ctx, req, l.cacheDir(), report)
	}
	return inadmin.Of(&l).UpgradeJobsWith(ctx, req, func(module []byte) (guest.Options, error) {
		m, err := manifest.Of(module)
		if err != nil {
			return guest.Options{}, err
		}
		granted, _, err := m.Grant(&config.File{Plugins: []config.Plugin{configured.Plugin}}, 0)
		options := deploy.GuestOptions(&granted)
		options.Secrets, options.CacheDir = guest.NewSecrets(configured.Secrets), l.cacheDir()
		return options, err
	}, report)
}

func (l local) Apply(ctx context.Context, plan api.ApplyPlan) ([]api.Change, error) {
	plan.Definitions.Origin.Relayed = true // a host must go on restoring its own definitions
	return l.Admin.Apply(ctx, plan)
}

func (l local) Deployment(ctx context.Context, plugin string) (model.Deployment, error) {
	if err := mayManageAll(ctx); err != nil {
		return model.Deployment{}, err
	}
	return inclient.Store(l.Client()).Deployment(ctx, plugin)
}

func (l local) ModuleReferences(ctx context.Context) ([]model.ModuleReference, error) {
	if err := mayManageAll(ctx); err != nil {
		return nil, err
	}
	return inclient.Store(l.Client()).ModuleReferences(ctx)
}

func (l local) Module(ctx context.Context, digest string) ([]byte, error) {
	if err := mayManageAll(ctx); err != nil {
		return nil, err
	}
	return inclient.Store(l.Client()).Module(ctx, digest)
}

func (l local) StoreModule(ctx context.Context, code []byte) (string, error) {
	if err := mayManageAll(ctx); err != nil {
		return "", err
	}
	return inclient.Store(l.Client()).StoreModule(ctx, code)
}

func (l local) ChangeDeployment(ctx context.Context, was, to model.Deployment) (model.Deployment, error) {
	if err := mayManageAll(ctx); err != nil {
		return model.Deployment{}, err
	}
	return inclient.Store(l.Client()).ChangeDeployment(ctx, was, to)
}

func (l local) ReplayDeadLetter(ctx context.Context, req api.ReplayRequest) (inadmin.Replayed, error) {
	return inadmin.Of(l.Admin).ReplayWith(ctx, req, inadmin.ReplayOptions{CacheDir: l.cacheDir()})
}

func (l local) Trace(ctx context.Context, req api.TraceRequest) ([]api.TraceStep, error) {
	return l.Admin.Trace(ctx, req, nil)
}

// Definition returns a set of one, since an interface cannot be transferred.
func (l local) Definition(ctx context.Context, ref broker.Ref) (found broker.Definitions, usedBy []string, err error) {
	definition, usedBy, err := l.Layer.Definition(ctx, ref)
	if err == nil {
		found.Put(definition)
	}
	return found, usedBy, err
}

func (l local) Audit(ctx context.Context, queues []string) (broker.AuditReport, error) {
	return l.Layer.Audit(ctx, queues...)
}

func (l local) Repair(ctx context.Context, queues []string) (broker.AuditReport, error) {
	return l.Layer.Repair(ctx, queues...)
}

func (l local) tryPlugin(ctx context.Context, req api.TryRequest) (inadmin.Replayed, error) {
	return inadmin.Of(l.Admin).TryPlugin(ctx, req)
}

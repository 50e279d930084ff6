package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/workflow"
	"parley/internal/workflow/journal"
)

// treeUpgrade moves the workflows of a queue by trees. A tree is a workflow with the unfinished children that share its version, and theirs.
// Children without a journal need no move, since they run their parent's version.
type treeUpgrade struct {
	admin   *Admin
	req     *api.UpgradeRequest
	target  *workflow.Target
	report  func(api.JobUpgrade) error
	visited map[string]bool // uids of the jobs of trees with several

	withdrawn map[string]bool // with Recover, by digest
}

// treeMember is a workflow that is pinned to another version, after its replay.
type treeMember struct {
	api.JobUpgrade
	position    string // of the journal that was replayed
	dropRequest string // "" if it replays as it is
}

// hasParentOn reports whether job is an unfinished child of a workflow on that queue.
func hasParentOn(queue string, job *broker.Job) bool {
	return job.ParentQueue == queue && (!job.Status.Done() || job.DeadLettered)
}

// isJobGone reports whether err is about a job that has ended since it was listed.
func isJobGone(err error) bool {
	return errors.Is(err, broker.ErrUnknownJob) || errors.Is(err, broker.ErrJobStatus)
}

// versionParent returns the workflow whose version an unfinished job of queue shares, or nil.
func (a *Admin) versionParent(ctx context.Context, queue string, job *broker.Job) (*broker.Job, error) {
	if !hasParentOn(queue, job) {
		return nil, nil
	}
	parent, err := a.broker.Job(ctx, queue, job.ParentID, "")
	var history *journal.Journal
	if err == nil && workflow.IsUnfinished(&parent) {
		history, err = journal.Read(ctx, a.broker, queue, parent.ID, parent.UID)
	}
	if isJobGone(err) || errors.Is(err, broker.ErrCorrupt) {
		return nil, nil
	}
	if history == nil || history.Children[job.ID] == 0 || !workflow.SharesVersion(history, history.Children[job.ID]) {
		return nil, err
	}
	return &parent, nil
}

// visit upgrades the tree that has job.
func (u *treeUpgrade) visit(ctx context.Context, job *broker.Job) error {
	if u.visited[job.UID] || job.Version == u.target.Digest && u.req.ID == "" {
		return nil
	}
	if u.req.Recover && u.req.ID == "" && !u.withdrawn[job.Version] {
		return nil
	}
	root := job
	for {
		parent, err := u.admin.versionParent(ctx, u.req.Queue, root)
		if err != nil {
			return err
		}
		if parent == nil || u.visited[parent.UID] { // a child may have begun since its tree was moved
			break
		}
		root = parent
	}
	members, err := u.replayTree(ctx, root)
	if err != nil {
		return err
	}
	blocker := slices.IndexFunc(members, func(m treeMember) bool { return m.Outcome == api.UpgradeStays })
	for _, member := range members {
		switch {
		case member.Outcome == api.UpgradeStays:
		case blocker >= 0:
			member.Dropped = ""
			member.Outcome, member.Error = api.UpgradeStays, fmt.Sprintf("it moves only with its parent and children, and job %q cannot move", members[blocker].ID)
		case !u.req.DryRun:
			if member.Outcome, err = u.move(ctx, &member); isJobGone(err) {
				continue
			} else if err != nil {
				return err
			}
		}
		if err := u.report(member.JobUpgrade); err != nil {
			return err
		}
	}
	return nil
}

// replayTree returns the members of a tree, parents first.
func (u *treeUpgrade) replayTree(ctx context.Context, root *broker.Job) (members []treeMember, err error) {
	checked := map[string]bool{} // by id
	for pending := []broker.Job{*root}; len(pending) > 0; pending = pending[1:] {
		job := &pending[0]
		if !workflow.IsUnfinished(job) {
			if u.req.Recover && job.DeadLettered && needsRetry(job) { // its parent awaits the retry
				members = append(members, u.newMember(job, root.Version))
			}
			continue
		}
		history, err := journal.Read(ctx, u.admin.broker, u.req.Queue, job.ID, job.UID)
		switch {
		case isJobGone(err):
			continue
		case err != nil && !errors.Is(err, broker.ErrCorrupt):
			return nil, err
		case job.Version != u.target.Digest:
			isParentChecked := u.req.Recover && checked[job.ParentID] && job.UID != root.UID
			checked[job.ID] = true
			member, err := u.check(ctx, job, history, err, isParentChecked)
			if err != nil {
				return nil, err
			}
			members = append(members, member)
		}
		children, err := u.childrenOf(ctx, history)
		if err != nil {
			return nil, err
		}
		if pending = append(pending, children...); job.UID != root.UID || len(children) > 0 {
			u.visited[job.UID] = true
		}
	}
	return members, ctx.Err()
}

// childrenOf returns the open children that share the version of a journal, which may be nil.
func (u *treeUpgrade) childrenOf(ctx context.Context, history *journal.Journal) (children []broker.Job, err error) {
	if history == nil {
		return nil, nil
	}
	for _, n := range workflow.TiedChildren(history, u.req.Queue) {
		child, err := u.admin.broker.Job(ctx, u.req.Queue, history.ChildID(n), "")
		if err == nil {
			children = append(children, child)
		} else if !isJobGone(err) {
			return nil, err
		}
	}
	return children, nil
}

func (u *treeUpgrade) newMember(job *broker.Job, from string) treeMember {
	ref := api.JobRef{Queue: u.req.Queue, ID: job.ID, UID: job.UID}
	return treeMember{JobUpgrade: api.JobUpgrade{JobRef: ref, From: from, To: u.target.Digest, Outcome: api.UpgradeReplays}}
}

// check finds out whether a workflow may move. obstacle is the error of a damaged journal, or nil. isParentChecked says that its parent's own
// check has compared its start, perhaps without calls that the parent's stored journal still has.
func (u *treeUpgrade) check(ctx context.Context, job *broker.Job, history *journal.Journal, obstacle error, isParentChecked bool) (treeMember, error) {
	member := u.newMember(job, job.Version)
	var drop workflow.Drop
	if obstacle == nil {
		member.position = history.Position()
		if u.req.Recover {
			member.UnhandledBy = workflow.UnhandledBy(ctx, u.admin.broker, history)
		}
		if obstacle = u.target.Replay(ctx, job, history); obstacle != nil && u.req.Recover {
			drop, obstacle = u.target.PlanDrop(ctx, job, history)
		}
	}
	if obstacle == nil && !isParentChecked {
		switch isStarted, err := u.target.WouldStart(ctx, job); {
		case err != nil:
			return member, err
		case !isStarted:
			obstacle = errors.New("this version would not start it and its ancestors with the same type and input")
		}
	}
	if obstacle != nil {
		member.Outcome, member.Error = api.UpgradeStays, obstacle.Error()
	} else {
		member.Dropped, member.dropRequest = strings.Join(drop.Calls, ", "), drop.Request
	}
	return member, nil
}

// moveTarget checks the jobs of a queue against a version that this process has loaded.
func (a *Admin) moveTarget(queue string, plugin *guest.Plugin) *workflow.Target {
	return &workflow.Target{
		Store: a.broker, Queue: queue, Digest: plugin.Digest(), Parents: new(workflow.ParentCache),
		Run: func(ctx context.Context, unit *model.Unit, call *workflow.Call) model.Settlement {
			return plugin.Run(ctx, &host.Invocation{Namespace: a.broker.Namespace(), Queue: queue, Unit: unit, Attempt: 1, Now: time.Now, Workflow: call}).Settlement
		},
	}
}

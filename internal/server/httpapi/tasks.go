package httpapi

import (
	"context"
	"errors"

	"parley/api"
	"parley/internal/hidden/inclient"
	"parley/internal/model/workernote"
	"parley/internal/server/httpapi/internal/param"
	"parley/internal/workflow"
)

type tasksInput struct {
	Max      int            `query:"max" blank:"ok" default:"1" minimum:"1" maximum:"100" doc:"Largest number of tasks"`
	Wait     param.Duration `query:"wait" blank:"ok" doc:"How long to wait for the first, such as 20s; default 0s, at most 5m"`
	Parallel int            `query:"parallel" blank:"ok" default:"10" minimum:"1" maximum:"100" doc:"How many steps of one job may run at once"`
}

type historiesInput struct {
	Cursor string `query:"cursor" doc:"next of the previous page"`
}

type taskList struct {
	Items []workflow.Task `json:"items" nullable:"false"`
	Time  api.Time        `json:"time,omitzero" doc:"The broker's time, to compare locked_until with"`
	Next  string          `json:"next,omitempty" doc:"The cursor of the next page of histories"`
}

// taskRoutes serves the protocol of docs/internals/workflow-tasks.md.
type taskRoutes struct {
	*Handler
	tasks *workflow.Dispatcher
}

func (h *Handler) workflowTaskRoutes() {
	g, routes := group{h, "receive"}, taskRoutes{h, inclient.Of(h.client).WorkflowTasks()}
	routes.tasks.Engine.Warn = h.options.Logger.Warn
	add(g, "POST /v1/queues/{queue}/tasks", route{
		id: "receiveTasks", summary: "Receive workflow tasks under a lock", need: api.PermissionListen, scope: scopeDeadLetter, waits: true,
		description: "For the workflow workers of the Node and Python clients. A long poll: items is empty if nothing came within wait.",
	}, routes.poll)
	add(g, "POST /v1/queues/{queue}/tasks/{lock_token}", route{
		id: "replyToTask", summary: "Reply to a workflow task, and get the job's next", need: api.PermissionListen, scope: scopeDeadLetter,
		description: "The token's scope must cover the queues of all children, sends and signals. A rejected reply changes nothing.",
	}, routes.reply)
	add(g, "GET /v1/queues/{queue}/histories", route{
		id: "listHistories", summary: "Read the histories of unfinished workflows, for a replay", need: api.PermissionPeek, scope: scopeEntity,
	}, routes.histories)
}

func (h taskRoutes) poll(ctx context.Context, c *call, in *tasksInput) (taskList, error) {
	wait, err := waitOf(in.Wait, 0)
	if err != nil {
		return taskList{}, err
	}
	poll, cancel := h.untilDrained(ctx)
	defer cancel()
	worker := c.worker(true)
	worker.waits(ctx, wait)
	tasks, now, err := h.tasks.Receive(worker.acting(poll), c.entity(), worker.process, in.Max, in.Parallel, wait)
	worker.polled(ctx, len(tasks), err)
	release := func() {
		for i := range tasks {
			h.tasks.Release(ctx, c.entity(), tasks[i].LockToken)
		}
	}
	switch {
	case ctx.Err() != nil: // the client has gone, or its token was revoked
		release()
		return taskList{}, ctx.Err()
	case errors.Is(err, context.Canceled): // the host is draining
		err = nil
	case len(tasks) > 0:
		c.undelivered = release
	}
	return taskList{Items: append([]workflow.Task{}, tasks...), Time: api.Time(now)}, err
}

func (h taskRoutes) reply(ctx context.Context, c *call, in *body[workflow.TaskReply]) (workflow.Task, error) {
	stacks := stackTraces{}
	if f := in.Body.Failure; f != nil {
		stacks.add(c.param("lock_token"), f.Cause)
	}
	if r := in.Body.Result; r != nil && r.Failure != nil {
		stacks.add(c.param("lock_token"), r.Failure.Cause)
	}
	for i := range in.Body.Calls {
		if made := &in.Body.Calls[i]; made.Kind == "throw" {
			stacks.add(c.param("lock_token"), made.Cause)
		}
	}
	defer h.keepStacks(ctx, c, stacks)()
	task, err := h.tasks.Reply(c.worker(false).acting(ctx), c.entity(), c.param("lock_token"), &in.Body, func(queue string) error {
		return h.admin.AuthorizeEnqueue(ctx, c.principal, api.PermissionListen, queue)
	})
	worker := c.worker(true)
	if task.Done && worker.running > 0 { // its open poll still counts this task
		worker.running--
	}
	worker.note(ctx, workernote.Note{})
	return task, err
}

func (h taskRoutes) histories(ctx context.Context, c *call, in *historiesInput) (taskList, error) {
	tasks, next, err := h.tasks.Histories(ctx, c.entity(), in.Cursor)
	return taskList{Items: append([]workflow.Task{}, tasks...), Next: next}, err
}

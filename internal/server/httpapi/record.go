package httpapi

import (
	"context"
	"log/slog"
	"net/http"
	"slices"

	"parley/api"
	"parley/broker"
)

// notRecorded are the administrative operations that change nothing, or whose use case emits an event with the actor.
var notRecorded = []string{
	"plan", "replay",
	"deleteQueue", "setQueueStatus", "purge", "deleteMessage", "deadLetterMessage", "editMessage", "purgeDeadLetters", "deleteDeadLetter", "resubmit",
	"editDeadLetter", "startResubmitJob", "removeDefinition", "pauseSchedule", "resumeSchedule", "runSchedule", "setSchedule", "deleteSchedule", "deployPlugin", "cancelJob",
	"setPluginValues", "deletePlugin", "forgetDialog",
}

func (c *call) isAdministrative() bool {
	return c.route.need == api.PermissionManage || c.route.need == api.PermissionOperate || c.route.need == api.PermissionDeploy
}

// recordIfAdministrative records who made a request that has succeeded. By default that is every such request, so a new route is covered.
func (c *call) recordIfAdministrative() {
	isSendersOwnMessage := c.route.id == "cancelMessage" && c.principal.JobOwner() != ""
	if c.isAdministrative() && c.r.Method != http.MethodGet && !isSendersOwnMessage && !slices.Contains(notRecorded, c.route.id) {
		c.record()
	}
}

// record emits the event api_change. The change has happened, so a failure only goes to the log.
func (c *call) record() { c.recordAs(broker.ParsePath(c.entity()).Entity, c.r.URL.EscapedPath()) }

func (c *call) recordAs(queue, path string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.ctx), cleanupTimeout)
	defer cancel()
	if err := c.h.admin.RecordChange(ctx, queue, c.route.id, path); err != nil {
		c.h.options.Logger.Warn("a change was made, but its event was not stored",
			slog.String("token", c.principal.Name), slog.String("operation", c.route.id), slog.String("path", path), slog.Any("error", err))
	}
}

package redisbroker

import (
	"context"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
)

const (
	idleDialogAge       = 7 * 24 * time.Hour
	maxEndpointsChecked = 100_000
)

// IdleDialogs counts the old endpoints that have no lifetime, timer or waiting message. A workflow's dialog is none, since it ends with its job.
type IdleDialogs struct {
	Count     int
	Queue     string // of one of them
	IsPartial bool   // not all endpoints were read
}

func (b *Broker) idleDialogs(ctx context.Context) (idle IdleDialogs, err error) {
	now, err := b.conn.Time(ctx, b.conn.Keys().Key(""))
	if err != nil {
		return idle, err
	}
	checked := 0
	err = b.Endpoints(ctx, "", "", func(e broker.Endpoint) bool {
		ofWorkflow := strings.HasPrefix(e.Service, record.WorkflowService) || strings.HasPrefix(e.FarService, record.WorkflowService)
		isOpen := e.Group != ""
		if isOpen && !ofWorkflow && e.ExpiresAt.IsZero() && e.TimerDue.IsZero() && e.Waiting == 0 && now.Sub(e.CreatedAt) > idleDialogAge {
			idle.Count, idle.Queue = idle.Count+1, e.Queue
		}
		checked++
		idle.IsPartial = checked == maxEndpointsChecked
		return !idle.IsPartial
	})
	return idle, err
}

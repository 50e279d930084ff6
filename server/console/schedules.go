package console

import (
	"errors"
	"strings"

	"parley/api"
	"parley/broker"
)

// schedulesPage is paged by name, because run-time schedules are too many to count or skip.
type schedulesPage struct {
	Schedules []api.Schedule
	Next      string
}

func showSchedules(v *visit) error {
	schedules, next, err := v.admin.SchedulePage(v.ctx, api.SchedulesRequest{Queue: v.Param("queue"), After: v.Param("from"), Limit: pageSize})
	if err != nil {
		return err
	}
	if name := strings.TrimSpace(v.Param("name")); name != "" {
		found, err := v.admin.Schedule(v.ctx, name)
		schedules, next = []api.Schedule{found}, ""
		if errors.Is(err, broker.ErrUnknownEntity) || errors.Is(err, broker.ErrForbidden) {
			schedules = nil
		} else if err != nil {
			return err
		}
	}
	return v.render("schedules", "schedules", "Schedules", schedulesPage{schedules, next})
}

func pauseSchedule(v *visit) error {
	paused := v.Param("paused") == "true"
	schedule, err := v.admin.Schedule(v.ctx, v.Param("name"))
	if err != nil {
		return err
	}
	result, err := v.admin.PauseSchedule(v.ctx, schedule.Name, paused)
	if err != nil {
		return err
	}
	return v.done(v.returnURL(), "Schedule "+schedule.Name+" is "+result.Status+".")
}

func runSchedule(v *visit) error {
	run, err := v.admin.RunSchedule(v.ctx, v.Param("name"))
	if err != nil {
		return err
	}
	return v.done(v.returnURL(), "Schedule "+run.Name+" sent "+run.MessageID+" to "+run.Queue+".")
}

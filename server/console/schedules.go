package console

import (
	"parley/api"
)

type schedulesPage struct {
	Schedules []api.Schedule
	Pager     pager
}

func showSchedules(v *visit) error {
	schedules, err := v.admin.Schedules(v.ctx)
	if err != nil {
		return err
	}
	var p schedulesPage
	p.Schedules, p.Pager = paginate(v, schedules)
	return v.render("schedules", "schedules", "Schedules", p)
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

package console

import (
	"slices"

	"parley/api"
)

type schedulesPage struct {
	Schedules []api.Schedule
	Pager     pager
}

func (v *visit) visibleSchedules() ([]api.Schedule, error) {
	schedules, err := v.admin.Schedules(v.ctx)
	return slices.DeleteFunc(schedules, func(s api.Schedule) bool { return !v.Sees(s.Queue) }), err
}

func showSchedules(v *visit) error {
	schedules, err := v.visibleSchedules()
	if err != nil {
		return err
	}
	var p schedulesPage
	p.Schedules, p.Pager = paginate(v, schedules)
	return v.render("schedules", "schedules", "Schedules", p)
}

func pauseSchedule(v *visit) error {
	schedule, err := v.admin.Schedule(v.ctx, v.Param("name"))
	if !v.Unscoped() && (err != nil || !v.Sees(schedule.Queue)) { // the error would suggest the names of other schedules
		return errOutOfScope
	}
	if err != nil {
		return err
	}
	result, err := v.admin.PauseSchedule(v.ctx, schedule.Name, v.Param("paused") == "true")
	if err != nil {
		return err
	}
	return v.done(v.returnURL(), "Schedule "+schedule.Name+" is "+result.Status+".")
}

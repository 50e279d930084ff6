package console

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"parley/api"
	"parley/broker"
	"parley/internal/testkit/redistest"
)

func TestSchedulesArePagedAndFoundByName(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "own", "foreign")
	set := func(name, queue string) {
		_, _, err := s.admin.SetSchedule(s.ctx, broker.RuntimeSchedule{Name: name, Cron: "@daily", Queue: queue})
		s.ok(err)
	}
	for i := range pageSize + 1 {
		set(fmt.Sprintf("s%03d", i), "own")
	}
	set("hidden", "foreign")
	last, b := fmt.Sprintf("s%03d", pageSize), s.login(api.RoleRead, "own")
	if text := b.get("schedules").want(http.StatusOK, "s000", "set at run time").text(); strings.Contains(text, last) || strings.Contains(text, "hidden") {
		t.Errorf("the first page has too much: %s", text)
	}
	b.get(fmt.Sprintf("schedules?from=s%03d", pageSize-1)).want(http.StatusOK, last, "First")
	b.get("schedules?name="+last).want(http.StatusOK, last)
	b.get("schedules?name=hidden").want(http.StatusOK, "No such schedule")
}

func TestAScheduleShowsWhatItDidNotRun(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "own")
	_, _, err := s.admin.SetSchedule(s.ctx, broker.RuntimeSchedule{Name: "busy", Cron: "* * * * * *", Queue: "own", Overlap: broker.OverlapSkip})
	s.ok(err)
	redistest.Eventually(t, "a skipped run", func() bool {
		_, err := s.admin.Queue(s.ctx, "own") // sends what is due
		s.ok(err)
		schedule, err := s.admin.Schedule(s.ctx, "busy")
		return err == nil && schedule.SkippedRuns > 0
	})
	s.login(api.RoleRead, "own").get("schedules").want(http.StatusOK, "skips overlapping runs", " skipped")
}

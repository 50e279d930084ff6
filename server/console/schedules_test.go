package console

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"parley/api"
	"parley/broker"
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

package cli

import "testing"

func TestSchedulesAreSetAndDeletedAtRunTime(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: hooks}, {name: other}]\nschedules: [{name: filed, cron: '@daily', queue: hooks}]\n")
	set := words("schedule set a --cron @daily --time-zone Asia/Tokyo --queue other --body hello --prop n:=7")
	first, again := s.must(set...).object(t), s.must(set...).object(t)
	if first["runtime"] != true || first["next_run"] == nil || again["next_run"] != first["next_run"] || first["properties"].(map[string]any)["n"] != 7.0 {
		t.Errorf("got %v, then %v", first, again)
	}
	shows(t, s.text(words("schedule show a")...), `(?s)Asia/Tokyo.*hello.*n=7.*at run time`)
	s.must(words("schedule set b --cron @hourly --queue other")...)
	s.must(words("schedule pause b")...)
	if all := s.must(words("schedule list --queue other")...).lines(t); len(all) != 2 || all[1]["paused"] != true {
		t.Errorf("got %v", all)
	}
	s.refused(2, words("schedule set c --queue other"), "--cron")
	s.refused(2, words("schedule set c --cron soon --queue other"), "soon")
	s.refused(4, words("schedule set c --cron @daily --queue othr"), "other")
	s.refused(4, words("schedule list --queue othr"), "other")
	s.refused(2, []string{"schedule", "list", "--queue", ""}, "empty")
	s.refused(3, words("schedule set filed --cron @daily --queue other"), "config file")
	s.refused(3, words("queue delete other --yes"), "parley schedule list --queue other")
	s.must(words("schedule delete a filed b")...)
	s.refused(4, words("schedule delete a"), "parley schedule list")
	s.must(words("queue delete other --yes")...)
}

func TestScheduleRunFiresNowAndKeepsTheNextRun(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: reports, jobs: {}}]\nschedules: [{name: filed, cron: '@yearly', queue: reports}]\n")
	s.must(words("schedule set own --cron @yearly --queue reports")...)
	for _, name := range []string{"filed", "own"} {
		next := s.must("schedule", "show", name).object(t)["next_run"]
		first := s.must("schedule", "run", name).object(t)["message_id"].(string)
		if got := s.must("schedule", "show", name).object(t); got["next_run"] != next || got["last_run"] == nil {
			t.Errorf("got %v, want a last run, and the next at %v", got, next)
		}
		s.must("schedule", "pause", name)
		second := s.must("schedule", "run", name).object(t)["message_id"].(string)
		s.must("job", "show", "reports", first)
		s.must("job", "show", "reports", second)
	}
	if jobs := s.must(words("job list reports")...).lines(t); len(jobs) != 4 {
		t.Errorf("got %d jobs, want 4", len(jobs))
	}
	s.refused(4, words("schedule run fild"), "filed")
}

package cli

import (
	"testing"
)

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

func TestOverlapIsSetInAFileOrByAFlag(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: reports}]\nschedules: [{name: filed, cron: '@yearly', queue: reports, overlap: skip}]\n")
	s.must(words("schedule set own --cron @yearly --queue reports --overlap skip")...)
	for _, name := range []string{"filed", "own"} {
		shows(t, s.text("schedule", "show", name), `overlap:? +skip`, `skipped runs:? +0`, `missed runs:? +0`)
		id := s.must("schedule", "run", name).object(t)["message_id"].(string)
		s.refused(3, []string{"schedule", "run", name}, id)
	}
	s.refused(2, words("schedule set own --cron @yearly --queue reports --overlap never"), "allow or skip")
	if got := s.must(words("schedule set own --cron @yearly --queue reports")...).object(t); got["overlap"] != "allow" {
		t.Errorf("without the flag: %v", got)
	}
	for _, target := range []string{"to: Desk", "queue: news", "queue: relay"} {
		file := writeFile(t, "parley.yaml", "queues: [{name: reports}, {name: relay, forward_to: reports}]\ntopics: [{name: news}]\nservices: [{name: Desk, queue: reports}]\n"+
			"schedules: [{name: filed, cron: '@daily', overlap: skip, "+target+"}]\n")
		s.refused(2, []string{"apply", "-f", file}, ":4: ")
	}
}

func TestABorrowedCronSpecIsRejectedWhereverItIsSet(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(expenses)
	handle, _ := s.submit("//expense/Scan", "x")
	const noon = "0 12 * * ? *"
	file := writeFile(t, "parley.yaml", "queues: [{name: reports}]\nschedules: [{name: filed, cron: '"+noon+"', queue: reports}]\n")
	s.apply("queues: [{name: reports}]")
	for _, command := range [][]string{
		{"apply", "-f", file},
		{"schedule", "set", "own", "--queue", "reports", "--cron", noon},
		{"dialog", "timer", handle, "--cron", noon},
	} {
		s.refused(2, command, "EventBridge", "0 12 * * *")
	}
	s.must("schedule", "set", "own", "--queue", "reports", "--cron", "0 12 * * * *")
}

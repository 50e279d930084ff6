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

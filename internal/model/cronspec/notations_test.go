package cronspec

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

// borrowed has the examples of crontab(5), Quartz's CronTrigger tutorial, Spring's CronExpression and the EventBridge user guide, and
// specs that follow from their rules. times are the first that the original gives after Thursday, 2026-01-01 00:00 UTC.
// Parley either runs a spec at those times, rejects it, or has a warning, with which it runs only if it is stored already.
var borrowed = []struct{ notation, spec, outcome, times string }{
	{"crontab", "5 0 * * *", "runs", "01-01 00:05, 01-02 00:05"},
	{"crontab", "15 14 1 * *", "runs", "01-01 14:15, 02-01 14:15"},
	{"crontab", "0 22 * * 1-5", "runs", "01-01 22:00, 01-02 22:00, 01-05 22:00"},
	{"crontab", "23 0-23/2 * * *", "runs", "01-01 00:23, 01-01 02:23"},
	{"crontab", "5 4 * * sun", "runs", "01-04 04:05, 01-11 04:05"},
	{"crontab", "5 4 * * 7", "runs", "01-04 04:05, 01-11 04:05"},
	{"crontab", "30 4 1,15 * 5", "runs", "01-01 04:30, 01-02 04:30, 01-09 04:30, 01-15 04:30"},
	{"crontab", "0 9 * * */2", "runs", "01-01 09:00, 01-03 09:00, 01-04 09:00, 01-06 09:00"},
	{"crontab", "@weekly", "runs", "01-04 00:00, 01-11 00:00"},
	{"crontab", "@reboot", "error", ""},

	{"Quartz", "0 0 12 * * ?", "runs", "01-01 12:00, 01-02 12:00"},
	{"Quartz", "0 15 10 ? * *", "runs", "01-01 10:15, 01-02 10:15"},
	{"Quartz", "0 * 14 * * ?", "runs", "01-01 14:00, 01-01 14:01"},
	{"Quartz", "0 0/5 14,18 * * ?", "runs", "01-01 14:00, 01-01 14:05"},
	{"Quartz", "0 0-5 14 * * ?", "runs", "01-01 14:00, 01-01 14:01"},
	{"Quartz", "0 10,44 14 ? 3 WED", "runs", "03-04 14:10, 03-04 14:44, 03-11 14:10"},
	{"Quartz", "0 15 10 ? * MON-FRI", "runs", "01-01 10:15, 01-02 10:15, 01-05 10:15"},
	{"Quartz", "0 15 10 15 * ?", "runs", "01-15 10:15, 02-15 10:15"},
	{"Quartz", "0 0 12 1/5 * ?", "runs", "01-01 12:00, 01-06 12:00, 01-11 12:00"},
	{"Quartz", "0 11 11 11 11 ?", "runs", "11-11 11:11"},
	{"Quartz", "0 0 12 ? * 1-7", "runs", "01-01 12:00, 01-02 12:00, 01-03 12:00, 01-04 12:00"},
	{"Quartz", "0 15 10 ? * 2-6", "warning", "01-01 10:15, 01-02 10:15, 01-05 10:15"},
	{"Quartz", "0 15 10 ? * 1", "warning", "01-04 10:15, 01-11 10:15"},
	{"Quartz", "0 15 10 ? * 1,7", "warning", "01-03 10:15, 01-04 10:15, 01-10 10:15"},
	{"Quartz", "0 15 10 ? * 2/2", "warning", "01-02 10:15, 01-05 10:15, 01-07 10:15"},
	{"Quartz", "0 15 10 * * ? *", "error", ""},
	{"Quartz", "0 15 10 * * ? 2005", "error", ""},
	{"Quartz", "0 15 10 L * ?", "error", ""},
	{"Quartz", "0 15 10 L-2 * ?", "error", ""},
	{"Quartz", "0 15 10 ? * 6L", "error", ""},
	{"Quartz", "0 15 10 ? * 6#3", "error", ""},

	{"Spring", "0 0 * * * *", "runs", "01-01 01:00, 01-01 02:00"},
	{"Spring", "*/10 * * * * *", "runs", "01-01 00:00:10, 01-01 00:00:20"},
	{"Spring", "0 0 8-10 * * *", "runs", "01-01 08:00, 01-01 09:00, 01-01 10:00, 01-02 08:00"},
	{"Spring", "0 0 6,19 * * *", "runs", "01-01 06:00, 01-01 19:00"},
	{"Spring", "0 0/30 8-10 * * *", "runs", "01-01 08:00, 01-01 08:30"},
	{"Spring", "0 0 9-17 * * MON-FRI", "runs", "01-01 09:00, 01-01 10:00"},
	{"Spring", "0 0 0 25 12 ?", "runs", "12-25 00:00"},
	{"Spring", "0 0 9 * * 1", "runs", "01-05 09:00, 01-12 09:00"},
	{"Spring", "0 0 9 ? * 0", "runs", "01-04 09:00, 01-11 09:00"},
	{"Spring", "@monthly", "runs", "02-01 00:00, 03-01 00:00"},
	{"Spring", "0 0 9 1-7 * MON", "warning", ""}, // the first Monday of a month, for which there is no spelling here
	{"Spring", "0 0 9 * * */2", "warning", "01-02 09:00, 01-04 09:00, 01-05 09:00, 01-07 09:00"},
	{"Spring", "0 0 9 * * MON/2", "warning", "01-02 09:00, 01-04 09:00, 01-05 09:00, 01-07 09:00"},
	{"Spring", "0 0 0 L * *", "error", ""},
	{"Spring", "0 0 0 1W * *", "error", ""},
	{"Spring", "0 0 0 * * 5L", "error", ""},
	{"Spring", "0 0 0 ? * MON#1", "error", ""},

	{"EventBridge", "0 12 * * ? *", "warning", "01-01 12:00, 01-02 12:00"},
	{"EventBridge", "15 12 * * ? *", "warning", "01-01 12:15, 01-02 12:15"},
	{"EventBridge", "5,35 14 * * ? *", "warning", "01-01 14:05, 01-01 14:35, 01-02 14:05"},
	{"EventBridge", "0 8 1 * ? *", "warning", "01-01 08:00, 02-01 08:00"},
	{"EventBridge", "0/15 * * * ? *", "warning", "01-01 00:15, 01-01 00:30"},
	{"EventBridge", "0 18 ? * 2-6 *", "warning", "01-01 18:00, 01-02 18:00, 01-05 18:00"},
	{"EventBridge", "0 18 ? * * *", "warning", "01-01 18:00, 01-02 18:00"},
	{"EventBridge", "0 18 ? * 2", "warning", "01-05 18:00, 01-12 18:00"}, // without its year
	{"EventBridge", "0 18 ? * MON-FRI *", "error", "01-01 18:00, 01-02 18:00, 01-05 18:00"},
	{"EventBridge", "0/5 8-17 ? * MON-FRI *", "error", "01-01 08:00, 01-01 08:05"},
	{"EventBridge", "cron(0 12 * * ? *)", "error", "01-01 12:00, 01-02 12:00"},
	{"EventBridge", "0/30 20-2 ? * MON-FRI *", "error", ""},
	{"EventBridge", "15 10 ? * 6L 2019-2022", "error", ""},
	{"EventBridge", "rate(5 minutes)", "error", ""},
}

var (
	advisedSpec = regexp.MustCompile(`write "(.*)"`)
	advisedDays = regexp.MustCompile(`in place of (\S+) write (\S+) for the days that it has there, or (\S+) for`)
)

func TestABorrowedSpecRunsAtItsTimesOrSaysHowToWriteIt(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	timesOf := func(spec string, count int) string {
		s, err := Parse(spec, "", start)
		if err != nil {
			return err.Error()
		}
		var texts []string
		for _, at := range s.Coming(start, count) {
			texts = append(texts, strings.TrimSuffix(at.Format("01-02 15:04:05"), ":00"))
		}
		return strings.Join(texts, ", ")
	}
	for _, c := range borrowed {
		outcome, advice, spelling := "runs", Warning(c.spec), c.spec
		if _, err := Parse(c.spec, "", start); err != nil {
			outcome, advice = "error", err.Error()
		} else if advice != "" {
			outcome = "warning"
		}
		if isRejected := CheckNew(c.spec) != nil; isRejected != (outcome == "warning") {
			t.Errorf("%s %q: got %s, and CheckNew gives %v", c.notation, c.spec, outcome, CheckNew(c.spec))
		}
		if kept := strings.ReplaceAll(c.spec, "?", "*"); strings.Contains(advice, "* in place of ?") && (timesOf(kept, 10) != timesOf(c.spec, 10) || CheckNew(kept) != nil) {
			t.Errorf("%s %q: %s is rejected, or has other times", c.notation, c.spec, kept)
		}
		if outcome != c.outcome {
			t.Errorf("%s %q: got %s %q, want %s", c.notation, c.spec, outcome, advice, c.outcome)
			continue
		}
		if whole := advisedSpec.FindStringSubmatch(advice); whole != nil {
			spelling = whole[1]
		} else if days := advisedDays.FindStringSubmatch(advice); days != nil {
			head := strings.TrimSuffix(c.spec, days[1])
			if spelling = head + days[2]; timesOf(head+days[3], 10) != timesOf(c.spec, 10) || Warning(head+days[3]) != "" {
				t.Errorf("%s %q: %s does not keep its times without a warning", c.notation, c.spec, days[3])
			}
		}
		if c.times == "" {
			continue
		}
		if got := timesOf(spelling, strings.Count(c.times, ",")+1); got != c.times || Warning(spelling) != "" {
			t.Errorf("%s %q, as %q: got %s %s, want %s", c.notation, c.spec, spelling, got, Warning(spelling), c.times)
		}
	}
}

func TestAWarningChangesNoTimes(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for spec, want := range map[string]string{"0 12 * * ? *": "Thu 00:12", "TZ=UTC 0 15 10 ? * 2": "Tue 10:15"} {
		s, err := Parse(spec, "", start)
		if next, _ := s.Next(start); err != nil || next.Format("Mon 15:04") != want || Warning(spec) == "" {
			t.Errorf("%s: got %v, %v, with the warning %q", spec, next, err, Warning(spec))
		}
	}
}

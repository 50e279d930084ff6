package cronspec

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// CheckNew rejects the spec of a new schedule or timer if it has a Warning. The error wraps ErrSpec.
func CheckNew(spec string) error {
	if ambiguity := Warning(spec); ambiguity != "" {
		return refuse(ErrSpec, "%s", ambiguity)
	}
	return nil
}

// Warning describes a valid spec that fires at other times in EventBridge, Quartz or Spring, and says how to write it here.
// It returns "" for any other spec. The meaning of a spec never changes, since stored ones must keep their times.
func Warning(spec string) string {
	_, words, err := splitZone(strings.Fields(spec), "")
	if err != nil || len(words) < 5 || checkWords(slices.Clone(words)) != nil {
		return ""
	}
	advice := eventBridgeAdvice(words)
	if advice == "" {
		advice = dayAdvice(words)
	} else {
		advice += ", or * in place of ? for the times that it has here"
	}
	if advice == "" {
		return ""
	}
	return fmt.Sprintf("cron %q: %s", spec, advice)
}

// eventBridgeAdvice goes by the ? that EventBridge needs in one of its day fields. With seconds first, those are the hour and the month.
func eventBridgeAdvice(words []string) string {
	words = strings.Fields(strings.TrimSuffix(strings.TrimPrefix(strings.Join(words, " "), "cron("), ")"))
	if len(words) != 6 || words[2] != "?" && words[4] != "?" {
		return ""
	}
	const advice = "this is EventBridge's notation, which ends with a year, but here six fields begin with seconds; "
	five, year := strings.Fields(strings.ReplaceAll(strings.Join(words[:5], " "), "?", "*")), words[5]
	if year != "*" || checkWords(slices.Clone(five)) != nil {
		return advice + "write five fields, with names for weekdays and without L, W or #"
	}
	if days, isValid := quartzDays(five[4]); isValid {
		five[4] = days.String()
	}
	return advice + fmt.Sprintf("write %q", strings.Join(five, " "))
}

func dayAdvice(words []string) string {
	monthDays, weekDays := words[len(words)-dayOfMonth], words[len(words)-dayOfWeek]
	here, hasSeconds := crontabDays(weekDays), len(words) == 6
	choice := func(there daySet) string {
		return fmt.Sprintf("write %s for the days that it has there, or %s for those that it has here", there, here)
	}
	if there, isValid := quartzDays(weekDays); monthDays == "?" && isValid && there != here {
		return "weekday 1 is Monday here, but Sunday in Quartz and EventBridge; in place of " + weekDays + " " + choice(there)
	}
	if hasSeconds && starred(monthDays) == 0 && starred(weekDays) == 0 {
		return "a day that matches either day field runs here, but Spring needs both; " +
			"for either, use five fields or two specs; for both, write * as the weekday and check it in the handler"
	}
	if there := springDays(weekDays); hasSeconds && there != here {
		return "a step counts weekdays from Sunday to Saturday here, but from Monday to Sunday in Spring; in place of " + weekDays + " " + choice(there)
	}
	return ""
}

// daySet has the weekdays from Sunday on.
type daySet [7]bool

// String spells the days by their names, which mean the same in every notation.
func (d daySet) String() string {
	if !slices.Contains(d[:], false) {
		return "*"
	}
	var items []string
	for day := 0; day < len(d); day++ {
		if !d[day] {
			continue
		}
		text := weekday.words[day]
		for first := day; day+1 < len(d) && d[day+1]; day++ {
			text = weekday.words[first] + "-" + weekday.words[day+1]
		}
		items = append(items, strings.ToUpper(text))
	}
	return strings.Join(items, ",")
}

// daysOf reads a valid list of weekdays. bounds gets each item's two ends as they are written, and whether it runs to the end of the week.
func daysOf(list string, bounds func(from, to string, isOpen bool, first, last int) (int, int)) (days daySet) {
	for part := range strings.SplitSeq(list, ",") {
		match := item.FindStringSubmatch(part)
		first, last, step := weekday.span(match)
		first, last = bounds(match[1], match[2], match[2] == "" && (match[1] == "" || match[3] != ""), first, last)
		for day := first; day <= last; day += step {
			days[day%7] = true
		}
	}
	return days
}

func crontabDays(list string) daySet {
	return daysOf(list, func(_, _ string, isOpen bool, first, last int) (int, int) {
		if isOpen {
			return first, max(first, 6)
		}
		return first, last
	})
}

func springDays(list string) daySet {
	return daysOf(list, func(from, _ string, isOpen bool, first, last int) (int, int) {
		switch {
		case from == "":
			return 1, 7
		case isOpen && strings.EqualFold(from, "sun"):
			return 7, 7
		}
		return first, last
	})
}

// quartzDays reads the numbers 1 to 7 as Sunday to Saturday. A list with a 0 is not valid there.
func quartzDays(list string) (days daySet, isValid bool) {
	isValid = true
	renumber := func(text string, day int) int {
		number, err := strconv.Atoi(text)
		if err != nil {
			return day
		}
		isValid = isValid && number > 0
		return max(number-1, 0)
	}
	days = daysOf(list, func(from, to string, isOpen bool, first, last int) (int, int) {
		first = renumber(from, first)
		switch {
		case isOpen:
			return first, 6
		case to == "":
			return first, first
		}
		return first, renumber(to, last)
	})
	return days, isValid
}

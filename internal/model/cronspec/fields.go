package cronspec

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// descriptors are the named calendar specs; @every is parsed separately.
var descriptors = []string{"@yearly", "@annually", "@monthly", "@weekly", "@daily", "@midnight", "@hourly"}

// field describes the values allowed in one field of a spec.
type field struct {
	name        string
	least, most int
	size        int      // how many values there are, and the greatest step
	words       []string // names of values from least on
}

// fields are those of a six-field spec; a five-field spec omits the seconds.
var fields = [6]field{
	{"second", 0, 59, 60, nil},
	{"minute", 0, 59, 60, nil},
	{"hour", 0, 23, 24, nil},
	{"day of month", 1, 31, 31, nil},
	{"month", 1, 12, 12, []string{"jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"}},
	{"day of week", 0, 7, 7, []string{"sun", "mon", "tue", "wed", "thu", "fri", "sat"}},
}

// weekday is the last field.
var weekday = &fields[5]

// The fields that restrict days, counted from the end of a spec.
const (
	dayOfMonth = 3
	dayOfWeek  = 1
)

// item is one element of a field's list: all or a range, and a step. It is narrower than the library's grammar, which reads "*-5" as "*", "+5"
// as "5", and an empty list as "never".
var item = regexp.MustCompile(`^(?:[*?]|([0-9]{1,2}|[A-Za-z]{3})(?:-([0-9]{1,2}|[A-Za-z]{3}))?)(?:/([0-9]{1,5}))?$`)

// checkWords rejects whatever the library would misread.
func checkWords(words []string) error {
	if strings.HasPrefix(words[0], "@") {
		if len(words) > 1 || !slices.Contains(descriptors, words[0]) {
			return refuse(ErrSpec, "%q is not one of %s, or @every DURATION", strings.Join(words, " "), strings.Join(descriptors, ", "))
		}
		return nil
	}
	if strings.HasPrefix(words[0], "rate(") {
		return refuse(ErrSpec, "rate(...) is EventBridge's notation; write @every and a duration, such as @every 5m")
	}
	if len(words) != 5 && len(words) != 6 {
		return refuse(ErrSpec, "it has %d fields; 5 (minute hour day month weekday) or 6 (seconds first) are needed", len(words))
	}
	for i := range words {
		f := &fields[6-len(words)+i]
		for part := range strings.SplitSeq(words[i], ",") {
			if err := f.check(words[i], part); err != nil {
				return err
			}
		}
	}
	words[len(words)-dayOfWeek] = weekdays(words[len(words)-dayOfWeek])
	return nil
}

// check validates part, one item of the field's comma-separated list all.
func (f *field) check(all, part string) error {
	match := item.FindStringSubmatch(part)
	if match == nil {
		return refuse(ErrSpec, "%s %q: %q is not *, N, N-M, or one of these with /STEP; there is no L, W or #", f.name, all, part)
	}
	for _, text := range match[1:3] {
		if _, ok := f.value(text); !ok && text != "" {
			named := ""
			if f.words != nil {
				named = ", nor in " + f.words[0] + "-" + f.words[len(f.words)-1]
			}
			return refuse(ErrSpec, "%s %q: %s is not in %d-%d%s", f.name, all, text, f.least, f.most, named)
		}
	}
	first, last, step := f.span(match)
	if first > last {
		return refuse(ErrSpec, "%s %q: %s ends before it begins; write two ranges", f.name, all, part)
	}
	if step < 1 || step > f.size {
		return refuse(ErrSpec, "%s %q: step %s is outside 1-%d", f.name, all, match[3], f.size)
	}
	return nil
}

// value is what a number or a name stands for in a field.
func (f *field) value(text string) (v int, ok bool) {
	if v, err := strconv.Atoi(text); err == nil {
		return v, v >= f.least && v <= f.most
	}
	i := slices.Index(f.words, strings.ToLower(text))
	return i + f.least, i >= 0
}

// span returns the first value, last value and step of a valid item. A range of weekdays may end on Sunday.
func (f *field) span(match []string) (first, last, step int) {
	first, last, step = f.least, f.most, 1
	if match[1] != "" {
		first, _ = f.value(match[1])
	}
	if match[3] != "" {
		step, _ = strconv.Atoi(match[3]) // at most five digits
	} else if match[1] != "" {
		last = first
	}
	if match[2] != "" {
		last, _ = f.value(match[2])
	}
	if f == weekday && last == 0 && first > 0 {
		last = 7
	}
	return first, last, step
}

// weekdays rewrites items that include 7, crontab(5)'s other number for Sunday, as lists of single days, since the library
// accepts only 0 to 6.
func weekdays(all string) string {
	parts := strings.Split(all, ",")
	for i, part := range parts {
		match := item.FindStringSubmatch(part)
		first, last, step := weekday.span(match)
		if match[1] == "" || last < 7 || match[2] == "" && first < 7 {
			continue
		}
		var single []string
		for day := first; day <= last; day += step {
			single = append(single, strconv.Itoa(day%7))
		}
		parts[i] = strings.Join(single, ",")
	}
	return strings.Join(parts, ",")
}

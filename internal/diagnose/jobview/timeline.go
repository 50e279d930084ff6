package jobview

import (
	"cmp"
	"slices"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/text/english"
)

// Unfinished is the status of a child that has not ended, and whose own job was not read: it has not arrived, or is out of scope.
const Unfinished = "unfinished"

// Status returns the status of an entry, which for an unfinished child is that of its job.
func Status(step *api.JobStep) string {
	if step.Child != nil && step.Status == string(broker.JobWaiting) {
		return cmp.Or(string(step.ChildStatus), Unfinished)
	}
	return step.Status
}

// CountChildren counts the children among steps by Status. It returns nil if there are none.
func CountChildren(steps []api.JobStep) (counts map[string]int) {
	for i := range steps {
		if steps[i].Child == nil {
			continue
		}
		if counts == nil {
			counts = map[string]int{}
		}
		counts[Status(&steps[i])]++
	}
	return counts
}

// Count is how many children have a status.
type Count struct {
	Status string
	Count  int
}

// Ordered lists the result of CountChildren, with trouble first.
func Ordered(counts map[string]int) (list []Count) {
	for _, status := range []string{"failed", "retrying", "running", "waiting", "queued", "scheduled", Unfinished, "cancelled", "completed"} {
		if counts[status] > 0 {
			list = append(list, Count{status, counts[status]})
		}
	}
	return list
}

// CountsText writes the result of CountChildren, such as "1 failed, 199 completed".
func CountsText(counts map[string]int) string {
	var parts []string
	for _, c := range Ordered(counts) {
		parts = append(parts, english.GroupDigits(int64(c.Count))+" "+c.Status)
	}
	return strings.Join(parts, ", ")
}

func isFailing(step *api.JobStep) bool {
	status := broker.JobStatus(Status(step))
	return status == broker.JobFailed || status == broker.JobRetrying
}

func isOpen(step *api.JobStep) bool {
	return step.FinishedTime.Time().IsZero() && step.Status != string(broker.JobCancelled)
}

// Failure returns the index of the entry at which a timeline opens, or -1. That is one whose error the job's own repeats,
// or else the first that is still failing, the first failed child, or the last failed step of a job that has failed.
func Failure(job *api.Job) int {
	cause, current, child, last := -1, -1, -1, -1
	for i := range job.Steps {
		step := &job.Steps[i]
		if !isFailing(step) {
			continue
		}
		if isOpen(step) && current < 0 {
			current = i
		}
		if step.Child != nil && child < 0 {
			child = i
		}
		if job.Status == broker.JobFailed {
			last = i
		}
		if IsCause(job, step) && isLikelierCause(job, i, cause) {
			cause = i
		}
	}
	for _, i := range []int{cause, current, child} {
		if i >= 0 {
			return i
		}
	}
	return last
}

// IsCause reports whether the job's error repeats that of one of its entries.
func IsCause(job *api.Job, step *api.JobStep) bool {
	return step.Error != "" && strings.Contains(SplitError(job.Error.String()).Message, SplitError(step.Error).Message)
}

// isLikelierCause decides between two entries with the job's error. The error may name its entry. Otherwise the workflow has caught the earlier one.
func isLikelierCause(job *api.Job, later, earlier int) bool {
	isNamed := func(i int) bool { return strings.Contains(job.Error.Message, `"`+job.Steps[i].Name+`"`) }
	return earlier < 0 || isNamed(later) || !isNamed(earlier)
}

// Row is one line of a folded timeline.
type Row struct {
	Steps    []api.JobStep // one entry, or all that the row stands for
	Index    int           // of the first of them in the timeline
	IsFolded bool          // they are children, and the row has their counts
	IsGap    bool          // they are left out
}

const (
	maxUnfolded  = 5 // children in a row that are listed one by one
	shownFailing = 5 // children that are listed although they are folded
	aroundRows   = 2 // on each side of the failure
	shownOpen    = 20
)

// Fold makes one row of each long run of children, and lists the first failing ones after it. failure is the result of Failure.
func Fold(steps []api.JobStep, failure int) (rows []Row) {
	single := func(i int) Row { return Row{Steps: steps[i : i+1], Index: i} }
	for first := 0; first < len(steps); {
		end := first
		for end < len(steps) && steps[end].Child != nil {
			end++
		}
		if end-first <= maxUnfolded {
			rows, first = append(rows, single(first)), first+1
			continue
		}
		rows = append(rows, Row{Steps: steps[first:end], Index: first, IsFolded: true})
		if first <= failure && failure < end {
			rows = append(rows, single(failure))
		}
		for i, shown := first, 0; i < end && shown < shownFailing; i++ {
			if i != failure && isFailing(&steps[i]) {
				rows, shown = append(rows, single(i)), shown+1
			}
		}
		first = end
	}
	return rows
}

// Shorten replaces rows of Fold by gaps. It keeps those around the failure, the first open ones, and the latest ones.
func Shorten(steps []api.JobStep, rows []Row, failure, latest int) (short []Row) {
	at := slices.IndexFunc(rows, func(r Row) bool { return r.Index == failure && !r.IsFolded })
	open, end := 0, 0
	for i, row := range rows {
		if belongsToFold := row.Index < end; belongsToFold {
			if !short[len(short)-1].IsGap {
				short = append(short, row)
			}
			continue
		}
		end = row.Index + len(row.Steps)
		isKept := at >= 0 && max(i-at, at-i) <= aroundRows || i >= len(rows)-latest
		if !isKept && open < shownOpen && slices.ContainsFunc(row.Steps, func(s api.JobStep) bool { return isOpen(&s) }) {
			isKept, open = true, open+1
		}
		switch last := len(short) - 1; {
		case isKept:
			short = append(short, row)
		case last >= 0 && short[last].IsGap:
			gap := &short[last]
			gap.Steps = steps[gap.Index:end]
		default:
			short = append(short, Row{Steps: row.Steps, Index: row.Index, IsGap: true})
		}
	}
	return short
}

// FoldedName names the children of a folded row: by the name that they share, or by the first and the last.
func FoldedName(children []api.JobStep) string {
	first := children[0].Name
	if slices.ContainsFunc(children, func(s api.JobStep) bool { return s.Name != first }) {
		return first + " … " + children[len(children)-1].Name
	}
	return first
}

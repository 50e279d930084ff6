package console

import (
	"cmp"
	"context"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/text/timestamp"
)

// searchBox returns the text of the search box as words or as a filter. It is a filter if it is a valid one, unless the user has
// said otherwise, or it is one plain word such as customer=ada.
func (v *visit) searchBox() (words, where string) {
	text := strings.TrimSpace(v.Param("q"))
	if v.Param("as") == "filter" {
		return "", text
	}
	if v.Param("as") != "words" && strings.ContainsAny(text, " '<>(") {
		if _, err := (api.Condition{Where: text}).Compile(); err == nil {
			return "", text
		}
	}
	return text, ""
}

// isAmbiguous reports whether the search box has a filter that may be an error text, such as "customer is null", and the user has not
// said which. A quoted value shows that a filter was meant.
func (v *visit) isAmbiguous() bool {
	_, where := v.searchBox()
	return where != "" && v.Param("as") != "filter" && !strings.Contains(where, "'")
}

// jobFilter reads the search form, except for words.
func (v *visit) jobFilter() (f api.JobFilter, err error) {
	s, err := v.snapshot()
	if err != nil {
		return f, err
	}
	_, where := v.searchBox()
	f.Where, f.Status = cmp.Or(where, strings.TrimSpace(v.Param("where"))), broker.JobStatus(v.Param("status"))
	f.Type, f.IDPrefix, f.Version = strings.TrimSpace(v.Param("type")), strings.TrimSpace(v.Param("prefix")), strings.TrimSpace(v.Param("version"))
	if f.Since, err = timestamp.ParseTime("since", v.Param("since"), s.at.UTC()); err == nil {
		f.Until, err = timestamp.ParseTime("until", v.Param("until"), s.at.UTC())
	}
	return f, err
}

type jobSearchPage struct {
	jobList
	Statuses  []broker.JobStatus
	HasFailed bool

	Words, Where string
	NoFilter     string // why words that resemble a filter are none
	IsAmbiguous  bool
}

func searchJobs(v *visit) error {
	p := jobSearchPage{Statuses: model.JobStatuses(), IsAmbiguous: v.isAmbiguous()}
	filter, err := v.jobFilter()
	p.Words, _ = v.searchBox()
	if p.Where = filter.Where; strings.Contains(p.Words, " =") {
		if _, err := (api.Condition{Where: p.Words}).Compile(); err != nil {
			p.NoFilter = strings.TrimPrefix(err.Error(), "where: ")
		}
	}
	if err == nil {
		p.jobList, err = v.listJobs(api.JobSearchRequest{Queue: v.Param("queue"), Filter: filter, Words: p.Words})
	}
	if err != nil { // the form stays, to be corrected
		v.reject(err)
		p.HasFailed = true
		return v.render("jobsearch", "jobs", "Jobs", p)
	}
	isNarrowed := p.Words+filter.Where+filter.Type+filter.IDPrefix+filter.Version != "" || !filter.Since.IsZero() || !filter.Until.IsZero()
	if !isNarrowed { // the counts are of whole queues
		p.StatusCounts, _ = v.countJobs(v.searchedQueues()...) // the search has named a queue that cannot be read
	}
	return v.render("jobsearch", "jobs", "Jobs", p)
}

// searchedQueues returns the job queues in the user's scope that the search form selects.
func (v *visit) searchedQueues() (names []string) {
	s, err := v.snapshot()
	if err != nil {
		return nil
	}
	for _, q := range v.visibleQueues(s) {
		if q.Info.Jobs.On() && api.MatchesQueue(v.Param("queue"), q.Name) {
			names = append(names, q.Name)
		}
	}
	return names
}

// bulkJobs reads the search form as an action.
func (v *visit) bulkJobs() (jobs api.BulkJobsRequest, err error) {
	if v.isAmbiguous() {
		return jobs, broker.ErrInvalid.With("%.200q can be a filter or words: go back to the search, and choose one", v.Param("q"))
	}
	jobs.Action = v.Param("do")
	jobs.Words, _ = v.searchBox()
	jobs.Filter, err = v.jobFilter()
	return jobs, err
}

const previewTimeout = time.Minute

type bulkJobsPage struct {
	api.BulkJobsPreview
	Verb, Words  string
	Rows         []jobRow
	Since, Until string // exact, so that the action covers what the page has counted
}

func confirmBulkJobs(v *visit) error {
	jobs, err := v.bulkJobs()
	if err != nil {
		return err
	}
	// Counting many matches takes longer than other pages may. It ends if the browser leaves.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(v.ctx), previewTimeout)
	defer cancel()
	defer context.AfterFunc(v.r.Context(), cancel)()
	preview, err := v.admin.PreviewBulkJobs(ctx, v.Param("queue"), jobs)
	if err != nil {
		return err
	}
	p := bulkJobsPage{BulkJobsPreview: preview, Verb: capitalized(v.Param("do")), Words: jobs.Words, Rows: jobRows(preview.Sample)}
	if p.Until = preview.Until.Time().Format(time.RFC3339Nano); !jobs.Filter.Since.IsZero() {
		p.Since = jobs.Filter.Since.Format(time.RFC3339Nano)
	}
	return v.render("bulkjobs", "jobs", p.Verb+" jobs", p)
}

func startBulkJobs(v *visit) error {
	jobs, filterErr := v.bulkJobs()
	rate, rateErr := v.rate()
	if err := cmp.Or(filterErr, rateErr); err != nil {
		return err
	}
	return v.startBulk(api.BulkRequest{Queue: v.Param("queue"), Jobs: &jobs, Rate: rate})
}

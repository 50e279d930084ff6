package main

import (
	"cmp"
	"slices"

	"parley/bench/measure"
)

// report is what a run found; its JSON form is the output of -o json.
type report struct {
	Machine    machine          `json:"machine"`
	Conditions []string         `json:"conditions"`
	Rows       []comparison     `json:"rows"`
	Workloads  []summary        `json:"workloads"`
	Results    []measure.Result `json:"results"`
	Density    density          `json:"density,omitempty"`
	Failures   []string         `json:"failures,omitempty"`
}

// machine is what the figures depend on.
type machine struct {
	Go       string `json:"go"`
	Redis    string `json:"redis"`
	Cores    int    `json:"cores"`
	Rounds   int    `json:"rounds"`
	Messages int    `json:"messages"`
	AOF      string `json:"aof"`
	Platform string `json:"platform"`
	CPU      string `json:"cpu"`
}

// comparison is the result of one row. Ours and Theirs are medians in the unit
// of Kind; ratios are ours by theirs, paired by round. NotRun says why a side has no result.
type comparison struct {
	Work        string       `json:"work"`
	Parley      string       `json:"parley"`
	Against     string       `json:"against,omitempty"`
	Kind        measure.Kind `json:"kind,omitempty"`
	Ours        float64      `json:"ours"`
	Theirs      float64      `json:"theirs"`
	Ratios      []float64    `json:"ratios"`
	MedianRatio float64      `json:"median_ratio"`
	NotRun      string       `json:"not_run,omitempty"`
}

// summary is one workload over all rounds, in the unit of Kind.
type summary struct {
	Name    string       `json:"name"`
	Does    string       `json:"does"`
	Kind    measure.Kind `json:"kind"`
	Count   int          `json:"count"`
	Median  float64      `json:"median"`
	Lowest  float64      `json:"lowest"`
	Highest float64      `json:"highest"`
	P99     float64      `json:"p99_us,omitempty"`
	RedisUS float64      `json:"redis_us_per_message"`
	HostUS  float64      `json:"host_us_per_message"`
	// PerSecond is Count per second of elapsed time, whatever the Kind.
	PerSecond float64 `json:"per_second"`
	// NodeShares and HostShares are those of measure.Result, from the round with the median figure.
	NodeShares []float64 `json:"node_shares,omitempty"`
	HostShares []float64 `json:"host_shares,omitempty"`
	NotRun     string    `json:"not_run,omitempty"`
}

// compare fills in one row from the results of all rounds.
func compare(r row, results []measure.Result, missing map[string]string) comparison {
	pick, kind := valueOf, kindOf(results, r)
	switch {
	case r.p99:
		pick = p99Of
	case r.serverCPU:
		pick, kind = serverCPUOf, measure.ServerCost
	case r.hostCPU:
		pick, kind = hostCPUOf, measure.ServerCost
	case r.perSecond:
		pick, kind = perSecondOf, measure.Rate
	}
	ours, theirs := column(results, r.ours, pick), column(results, r.theirs, pick)
	c := comparison{
		Work: r.work, Parley: r.ours, Against: r.theirs, Kind: kind,
		Ours: measure.Median(ours), Theirs: measure.Median(theirs),
	}
	for _, name := range []string{r.ours, r.theirs} {
		if name != "" && len(valuesOf(results, name)) == 0 {
			c.NotRun = cmp.Or(missing[name], "not run: "+name)
			return c
		}
	}
	c.Ratios = ours
	if r.theirs != "" {
		paired := inRoundsOf(r.ours, inRoundsOf(r.theirs, results))
		c.Ratios = measure.Ratios(column(paired, r.ours, pick), column(paired, r.theirs, pick))
	}
	c.MedianRatio = measure.Median(c.Ratios)
	return c
}

// inRoundsOf returns the results of the rounds in which that workload has one.
func inRoundsOf(workload string, results []measure.Result) []measure.Result {
	measured := map[int]bool{}
	for _, result := range results {
		if result.Workload == workload {
			measured[result.Round] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(results), func(r measure.Result) bool { return !measured[r.Round] })
}

func valueOf(r measure.Result) float64 { return r.Value }

func perSecondOf(r measure.Result) float64 {
	if r.Seconds == 0 {
		return 0
	}
	return float64(r.Count) / r.Seconds
}

func p99Of(r measure.Result) float64 { return r.P99 }

func serverCPUOf(r measure.Result) float64 { return r.RedisUS }

func hostCPUOf(r measure.Result) float64 { return r.HostUS }

// valuesOf returns the figures of one workload in the order of the rounds.
func valuesOf(results []measure.Result, name string) []float64 {
	return column(results, name, valueOf)
}

// column is what pick takes of each round of a workload, in the order of the rounds.
func column(results []measure.Result, name string, pick func(measure.Result) float64) []float64 {
	var of []measure.Result
	for _, result := range results {
		if result.Workload == name {
			of = append(of, result)
		}
	}
	slices.SortStableFunc(of, func(a, b measure.Result) int { return cmp.Compare(a.Round, b.Round) })
	values := make([]float64, len(of))
	for i, result := range of {
		values[i] = pick(result)
	}
	return values
}

// kindOf is the kind of whichever side of a row ran.
func kindOf(results []measure.Result, r row) measure.Kind {
	for _, result := range results {
		if result.Workload == r.ours || result.Workload == r.theirs {
			return result.Kind
		}
	}
	return ""
}

// summarize describes one workload over all rounds.
func summarize(work measure.Workload, results []measure.Result, missing map[string]string) summary {
	s := summary{Name: work.Name, Does: work.Does, Kind: work.Kind, Count: work.Count, NotRun: missing[work.Name]}
	values := valuesOf(results, work.Name)
	if len(values) == 0 {
		return s
	}
	median := func(pick func(measure.Result) float64) float64 {
		return measure.Median(column(results, work.Name, pick))
	}
	s.Median, s.Lowest, s.Highest = measure.Median(values), slices.Min(values), slices.Max(values)
	s.PerSecond = median(perSecondOf)
	s.P99 = median(p99Of)
	s.RedisUS = median(serverCPUOf)
	s.HostUS = median(hostCPUOf)
	middle := slices.Sorted(slices.Values(values))[len(values)/2]
	for _, result := range results {
		if result.Workload == work.Name && result.Value == middle {
			s.NodeShares, s.HostShares = result.NodeShares, result.HostShares
		}
	}
	return s
}

package dashboards

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
	"parley/internal/workflow"
	"parley/tracing"
)

// scraped returns telemetry and a Prometheus that scrapes it.
func scraped(t *testing.T) (*tracing.Pipeline, prometheus) {
	t.Parallel()
	telemetry, err := tracing.NewPipeline(t.Context(), tracing.PipelineOptions{Namespace: "ns", Prometheus: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = telemetry.Shutdown(context.Background()) })
	return telemetry, startScrapingEvery(t, "5s", "", telemetry.MetricsAddr()) // on a busy machine, a page of 75 queues can take over a second
}

func commit(telemetry *tracing.Pipeline, queue string, res host.Result) {
	at := telemetry.Attempt(&host.Attempt{Queue: queue, Plugin: "shop", Number: 1, Unit: &model.Unit{Messages: make([]broker.Message, 1)}, Start: time.Now()})
	at.Ran(&res)
	at.Settled(host.Settled{Consequence: model.Committed})
}

// values returns the results of a query by the values of these labels, joined by commas.
func (p prometheus) values(query string, labels ...string) map[string]float64 {
	var data struct {
		Result []struct {
			Metric map[string]string
			Value  [2]any
		}
	}
	p.get("query?query="+url.QueryEscape(query), &data)
	all := map[string]float64{}
	for _, r := range data.Result {
		var key []string
		for _, name := range labels {
			key = append(key, r.Metric[name])
		}
		all[strings.Join(key, ",")], _ = strconv.ParseFloat(r.Value[1].(string), 64)
	}
	return all
}

func pick[T any](dice *rand.Rand, from ...T) T { return from[dice.IntN(len(from))] }

// The model draws a series as Prometheus has it, and the plugin then spells that in one of many ways.
func TestAPluginsSumsAreThoseOfAModel(t *testing.T) {
	tier.Slow(t)
	telemetry, p := scraped(t)
	dice, want := rand.New(rand.NewPCG(7, 7)), map[string]float64{}
	spellings := map[string][]attribute.Value{
		"200":   {attribute.IntValue(200), attribute.Float64Value(200), attribute.StringValue("200")},
		"true":  {attribute.BoolValue(true), attribute.StringValue("true")},
		"é\"\n": {attribute.StringValue("é\"\n")},
		"":      {attribute.StringValue("")},
	}
	bucketsOf := map[string]int{} // the version whose buckets a histogram has
	for i := range 5000 {
		version, word, value := i/1000+dice.IntN(2), pick(dice, "orders", "refunds"), float64(dice.IntN(100)) // each deploy has a canary
		isStable := version == i/1000
		m := host.GuestSeries{
			Kind: pick(dice, "counter", "histogram", "updowncounter"), Unit: pick(dice, "", "{order}"), Scope: pick(dice, "", "shop", "library"),
			Values: []float64{value}, Bounds: []float64{float64(version), 50.5}, OnCommit: dice.IntN(2) == 0,
		}
		m.Name = strings.Join([]string{"shop", word, m.Kind}, pick(dice, ".", "_", "-", "/"))
		labels := ""
		for _, keys := range [][]string{{"http.status", "http_status", "http-status"}, {"job", "exported_job"}} {
			text := pick(dice, "200", "true", "é\"\n", "")
			if labels += "," + text; text != "" || dice.IntN(2) == 0 {
				m.Attributes = append(m.Attributes, attribute.KeyValue{Key: attribute.Key(pick(dice, keys...)), Value: pick(dice, spellings[text]...)})
			}
		}
		switch name := "shop_" + word + "_" + m.Kind; m.Kind {
		case "counter":
			m.Name += pick(dice, "", ".total")
			want[name+"_total"+labels] += value
		case "histogram":
			if before, exists := bucketsOf[name]; !exists || isStable && before != version {
				bucketsOf[name] = version
				for series := range want {
					if strings.HasPrefix(series, name) {
						want[series] = 0
					}
				}
			}
			want[name+"_sum"+labels] += value
			want[name+"_count"+labels]++
			if value <= 50.5 {
				want[name+"_bucket"+labels]++
			}
		default:
			want[name+labels] += value
		}
		commit(telemetry, "orders", host.Result{Telemetry: &host.GuestTelemetry{Digest: fmt.Sprint(version), Stable: isStable, Metrics: []host.GuestSeries{m}}})
	}
	commit(telemetry, "last", host.Result{})
	redistest.Eventually(t, "a whole scrape", func() bool {
		return p.returns(`count_over_time(parley_attempts_total{messaging_destination_name="last"}[1m]) > 1`)
	})
	if got := p.values(`{__name__=~"shop_.*",le=~"|50.5"}`, "__name__", "http_status", "exported_job"); !maps.Equal(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
	t.Logf("compared %d series", len(want))
}

func TestTheP95OfJobsIsWithinHalf(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	telemetry, p := scraped(t)
	query := strings.ReplaceAll(panelQuery(t, "operations.json", "Job duration, p95"), "(orders)", ".*")
	durations := []time.Duration{12 * time.Second, 310 * time.Second, 10 * time.Minute}
	for d := 10 * time.Millisecond; d < 10*time.Minute; d += d / 6 {
		durations = append(durations, d)
	}
	for round := 1; round <= 2; round++ { // a rate needs two values
		const jobs = 100
		for _, d := range durations {
			for range jobs {
				commit(telemetry, d.String(), host.Result{Workflow: &workflow.Report{Outcome: broker.JobCompleted, Began: time.Now().Add(-d)}})
			}
		}
		redistest.Eventually(t, "a scrape", func() bool {
			return p.returns(fmt.Sprint("sum(parley_job_duration_seconds_count) == ", round*jobs*len(durations)))
		})
	}
	shown, worst := p.values(query, "messaging_destination_name"), 0.0
	for _, d := range durations {
		off := math.Abs(shown[d.String()]/d.Seconds() - 1)
		if worst = max(worst, off); off > 0.5 || math.IsNaN(off) {
			t.Errorf("jobs of %v are shown as %g s", d, shown[d.String()])
		}
	}
	t.Logf("the worst of %d durations is off by %.1f %%", len(durations), 100*worst)
}

package manual

import (
	"slices"
	"strings"
	"testing"
)

func TestTheFirstHitAnswersAQuestion(t *testing.T) {
	t.Parallel()
	for question, answer := range map[string]string{
		"How do I deploy from CI?":                                 "--role deploy",
		"Where does a 20 MB file go?":                              "object store",
		"How do I test with PostgreSQL?":                           "freshDatabases",
		"Why is my handler slow?":                                  "latency percentiles",
		"Is a deploy safe for waiting jobs?":                       "version that began it",
		"How do I batch events into a digest?":                     "sessionId",
		"How do I verify a webhook's signature?":                   "provider:",
		"How do I retry a failed job?":                             "job retry",
		"How do I run something every night?":                      "cron",
		"How do I give a handler a secret?":                        "secret(",
		"How do I roll back a bad deploy?":                         "parley rollback",
		"What happens when Redis restarts?":                        "Redis restarts",
		"How do I see a trace in Jaeger?":                          "OTEL_EXPORTER_OTLP_ENDPOINT",
		"How do I limit the rate of calls to an API?":              "rate_limit",
		"How do I process messages in order?":                      "session id",
		"How do I wait for an approval in a workflow?":             "w.signal",
		"How do I stop the same job being enqueued twice?":         "Unique ids",
		"Where do jobs go after they run out of retries?":          "dead letter",
		"How do I get paged when the backlog grows?":               "alerts.yml",
		"How do I keep one big customer from starving the others?": "Fair queues",
		"How do I undo a bad release?":                             "parley rollback",
		"How do I stay under a limit of 10 calls a second?":        "Rate limits",
		"How do I give a handler an API key?":                      "secrets: {",
		"How do I run workers on Kubernetes?":                      "helm ",
		"What Redis settings do I need in production?":             "noeviction",
		"Redis is full":                       "## Redis is full",
		"What happens when Redis fails over?": "Sentinel",
		"archive_retention":                   "archive_retention",
		"lock_duration":                       "## Lock tokens",
		"HandlerError":                        "## What counts as an attempt",
	} {
		hits := Search(question)
		if len(hits) == 0 || !strings.Contains(hits[0].Page.Text(), answer) {
			t.Errorf("%s: the first of %v lacks %q", question, hits[:min(len(hits), 3)], answer)
		}
	}
}

func TestTheGuideComesFirstAndInternalsLast(t *testing.T) {
	t.Parallel()
	for _, word := range []string{"jobs", "workflows", "Deploying", "traces", "webhook", "tests"} {
		hits := Search(word)
		firstInternal := slices.IndexFunc(hits, func(h Hit) bool { return h.Page.IsInternal() })
		if len(hits) < 2 || !hits[0].Page.isGuide() || firstInternal < 3 {
			t.Errorf("%s: %v", word, hits)
		}
	}
}

func TestAQueryWithoutAKnownWordFindsNothing(t *testing.T) {
	t.Parallel()
	for _, query := range []string{"", " ", "?", "([*", "\xff", "how do I xyzzy"} {
		if hits := Search(query); len(hits) > 0 {
			t.Errorf("%q found %v", query, hits[0])
		}
	}
}

func TestKeywordsBelongToPages(t *testing.T) {
	t.Parallel()
	for line := range strings.Lines(keywords) {
		if page, _, _ := strings.Cut(line, ":"); !slices.Contains(Index(), Page(page)) {
			t.Errorf("keywords.txt names %q, which is no page", page)
		}
	}
}

func TestStatementsAndTermsLeadToTheirSection(t *testing.T) {
	t.Parallel()
	for query, want := range map[string]string{
		"END CONVERSATION @handle WITH ERROR = 127": "concepts/dialogs#Lifecycle",
		"begin conversation timer":                  "concepts/timers#Conversation timers",
		"WAITFOR (RECEIVE TOP(1) * FROM q)":         "concepts/receiving#",
		"QueueClient.FormatDeadLetterPath":          "concepts/dead-letters#",
		"TTLExpiredException":                       "concepts/dead-letters#Reasons",
		"Why is my message stuck":                   "operations/runbook#Messages are not consumed",
		"message_json_offset":                       "abi#message_json_offset(",
	} {
		if hit := Search(query)[0]; !strings.Contains(string(hit.Page)+"#"+hit.Heading, want) {
			t.Errorf("%s: got %v, want %s", query, hit, want)
		}
	}
	for line := range strings.Lines(terms) {
		place, _, _ := strings.Cut(line, ": ")
		if page, heading, _ := strings.Cut(place, "#"); !slices.Contains(Index(), Page(page)) || heading != "" && !strings.Contains(Page(page).Text(), "## "+heading+"\n") {
			t.Errorf("terms.txt names %q, which is no section", place)
		}
	}
}

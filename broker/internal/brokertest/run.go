package brokertest

import (
	"os"
	"slices"
	"strconv"
	"testing"

	"parley/internal/model"
)

// test is one test of the suite. Its name says the rule in words, followed by its code from broker/internal/brokertest/rules.md.
type test struct {
	name string
	run  func(*env)
}

// subject groups the tests of one topic.
type subject struct {
	name  string
	tests []test
}

// dialogSubjects apply to every kind of store, including those where every send goes through transmission.
var dialogSubjects = []subject{
	{"sending", sendingRules},
	{"bodies and properties", contentRules},
	{"types of properties", propertyRules},
	{"duplicates", duplicateRules},
	{"quota", quotaRules},
	{"backpressure", backpressureRules},
	{"backpressure on routes", routedBackpressureRules},
	{"status", statusRules},
	{"receiving", receivingRules},
	{"order", orderRules},
	{"groups and sessions", groupRules},
	{"sessions", sessionRules},
	{"settling", settlingRules},
	{"lock tokens", tokenRules},
	{"delivery count", deliveryCountRules},
	{"retry pause", retryPauseRules},
	{"poison", poisonRules},
	{"dead letters", slices.Concat(toldDeadLetterRules, deadLetterRules, reasonRules, singleDeadLetterRules, attemptHistoryRules, handledDeadLetterRules)},
	{"measures", measureRules},
	{"many dead letters", slices.Concat(manyDeadLetterRules, bulkRules)},
	{"parked", parkedRules},
	{"single messages", slices.Concat(singleMessageRules, editingRules)},
	{"batches", batchRules},
	{"abandoning", abandonRules},
	{"deferral", deferralRules},
	{"scheduled messages", scheduledRules},
	{"dialogs", dialogRules},
	{"lifetime", lifetimeRules},
	{"defaults", defaultRules},
	{"times to live", slices.Concat(expiryRules, sessionExpiryRules)},
	{"ending", endingRules},
	{"contracts", slices.Concat(contractRules, serviceRules)},
	{"priorities", priorityRules},
	{"timers", slices.Concat(timerRules, repeatingTimerRules)},
	{"trace context", contextRules},
	{"transmission", slices.Concat(transmissionRules, transferRules, manyTransferRules)},
	{"forwarding", slices.Concat(forwardingRules, refusedForwardRules)},
	{"the way of a message", serviceBusRules},
	{"retention", retentionRules},
	{"activation", activationRules},
	{"topics", topicRules},
	{"sends to topics", topicSendRules},
	{"body rules", bodyRules},
	{"rate limits", rateLimitRules},
	{"fairness", fairnessRules},
}

// storeSubjects apply to a single-server store, where sends arrive at once.
var storeSubjects = []subject{
	{"guarantees", guarantees},
	{"direct sends", directSendRules},
	{"receiving behind many", depthRules},
	{"schedules", slices.Concat(scheduleRules, clockRules)},
	{"transmission with faults", transmitterRules},
	{"waking readers", wakingRules},
	{"lost hosts", lostHostRules},
	{"administration", slices.Concat(administrationRules, eventRules)},
	{"deployments", deploymentRules},
	{"foreign entries", foreignEntryRules},
	{"damage", damageRules},
}

// Run runs the whole suite, with subjects in parallel. Each subject gets its own store from the function on, so its tests may flush and fill it.
func Run(t *testing.T, on func(t testing.TB) New) {
	h := on(t)(t)
	subjects := slices.Concat(dialogSubjects, storeSubjects, optionalSubjects(h))
	if h.Full != nil && h.StarvePool != nil {
		subjects = append(subjects, subject{"limits of the store", slices.Concat(storeLimitRules, fullStoreRules)})
	}
	_, hasJobs := h.Broker.(model.Jobs)
	if h.Full != nil && hasJobs {
		subjects = append(subjects, subject{"jobs on a full store", fullJobRules})
	}
	runSubjects(t, on, subjects)
	runRandom(t, on, h, testing.Short())
}

// RunRandom runs the random tests alone, for one more kind of store. They are short unless PARLEY_RANDOM_STEPS is set.
func RunRandom(t *testing.T, open New) {
	runRandom(t, func(testing.TB) New { return open }, open(t), os.Getenv("PARLEY_RANDOM_STEPS") == "")
}

func runRandom(t *testing.T, on func(t testing.TB) New, h Harness, short bool) {
	_, hasJobs := h.Broker.(model.Jobs)
	steps := wantedSteps(t, short)
	orders := orderCasesReal
	if h.Full == nil {
		orders = orderCasesEmbedded
	}
	if short {
		orders /= 50
	}
	t.Run("Random", func(t *testing.T) { // a subtest, so that selecting another test by name does not run it
		t.Parallel()
		open := on(t)
		t.Run("random arrivals are received in order (SM-5)", func(t *testing.T) { huntOrder(t, open, orders) })
		t.Run("random steps keep rates and fairness (FC-1, FC-3, FC-4)", func(t *testing.T) { huntFlow(t, open, max(6, min(steps/30, orders/100))) })
		t.Run("random steps agree with the model", func(t *testing.T) { Hunt(t, open, steps) })
		t.Run("random batches agree with the model (BA-2, BA-3)", func(t *testing.T) { huntBatches(t, open, steps/2) })
		if hasJobs {
			t.Run("random jobs agree with their model", func(t *testing.T) { huntJobs(t, open, steps) })
		}
	})
}

// RunDialogs runs only the rules about dialogs, for one more kind of store. All subjects share one store, since none flushes or fills it.
func RunDialogs(t *testing.T, open New) {
	runSubjects(t, func(testing.TB) New { return open }, slices.Concat(dialogSubjects, optionalSubjects(open(t))))
}

// optionalSubjects are those of the interfaces that Broker does not require.
func optionalSubjects(h Harness) []subject {
	if _, ok := h.Broker.(model.Jobs); !ok {
		return nil
	}
	return []subject{{"jobs", slices.Concat(jobRules, jobCancelRules, jobDoubtRules, debounceRules)}}
}

func runSubjects(t *testing.T, on func(t testing.TB) New, subjects []subject) {
	for _, s := range subjects {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			open := on(t)
			for _, one := range s.tests {
				t.Run(one.name, func(t *testing.T) { one.run(newEnv(t, open)) })
			}
		})
	}
}

// wantedSteps is how many random steps a run makes: 1,000, a tenth of it if short, or what PARLEY_RANDOM_STEPS says (make random: 10,000).
func wantedSteps(t testing.TB, short bool) int {
	if v := os.Getenv("PARLEY_RANDOM_STEPS"); v != "" {
		n, err := strconv.Atoi(v)
		if err != nil || n < 1 {
			t.Fatalf("PARLEY_RANDOM_STEPS is %q: give a number of steps", v)
		}
		return n
	}
	if short {
		return randomSteps / 100
	}
	return randomSteps / 10
}

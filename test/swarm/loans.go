package main

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/test/swarm/internal/program"
)

// loan is a workflow whose dialog with the lender meets that service's own end, the operator's repair, parallel branches or another version.
// Timing decides how it ends, so the checker compares what the two sides have booked with each other.
type loan struct {
	program.Program
	pause  int  // before its start
	isLate bool // it starts after the deploy, or while version B cannot start
}

const (
	loansOfAKind = 6
	licenceFile  = "licence"
	validLicence = "valid"
	repairReason = "Poison"

	startedLateLoans verb = "start the late loans of"
)

func (p *plan) deploysLoans() bool { return p.has["loan-versions"] || p.has["failed-start"] }

func (p *plan) addLoans() {
	if !p.has["loans"] {
		return
	}
	d := newDice(p.seed, "loans")
	loans, lender := p.addNamed(program.Loans, orderQueue), p.addNamed(program.Lender, warehouseQueue)
	p.addNamed(program.LoanBook, ledgerQueue)
	lender.service, lender.settings["on_dead_letter"] = lender.name, pick(d, "continue", "end")
	// After a loss, a receipt would bring back one side of a race that the other side then decides anew.
	if p.has["database"] && !slices.ContainsFunc(losses, func(loss string) bool { return p.has[loss] }) {
		loans.database, lender.database = d.chance(50) && !p.has["tasks"], d.chance(50)
	}
	if p.has["lender-top"] {
		lender.plugin["top"] = pick(d, 2, 8, 32)
	}
	if p.has["repair"] {
		lender.settings["poison_message_handling.status"], lender.settings["poison_message_handling.rollbacks"] = "on", 3
	}
	if p.has["failed-start"] {
		loans.packsFiles, loans.plugin["secrets."+program.LicenceVariable] = false, "file:"+licenceFile
	}
	p.drawLoans("plain", true, func(dice, *loan) {})
	p.drawLoans("ended", p.has["service-ends"], func(d dice, l *loan) {
		if l.Loan.Millis = d.between(50, 250); d.chance(50) {
			l.Loan.Timer = d.between(50, l.Loan.Millis*l.Loan.Requests)
		} else {
			l.Loan.Upset, l.Loan.UpsetAt = pick(d, program.HangsUp, program.HangsUp, program.Refuses), d.between(1, l.Loan.Requests)
		}
	})
	p.drawLoans("poison", p.has["repair"], func(d dice, l *loan) { // late, since the queue then stays OFF until the faults have ended
		l.pause, l.Loan.Upset, l.Loan.UpsetAt = d.between(activeMillis/2, activeMillis), program.Poisons, d.between(2, l.Loan.Requests)
	})
	p.drawLoans("branching", p.has["loan-branches"], func(d dice, l *loan) {
		l.pause, l.Loan = 0, &program.Loan{Requests: pick(d, 1, 1, 2, 3), Millis: d.between(1, 50), Waits: true, HasBranches: true}
	})
	p.drawLoans("versioned", p.deploysLoans(), func(d dice, l *loan) {
		l.pause, l.isLate, l.Loan.Waits, l.Loan.HasNewTerms = 0, d.chance(60), true, d.chance(75)
	})
	p.scenes = append(p.scenes, &scene{name: "loans", play: (*world).playLoans, check: (*checker).checkLoans, help: (*world).signalLoans})
}

func (p *plan) drawLoans(kind string, isWanted bool, adapt func(dice, *loan)) {
	d := newDice(p.seed, "loans "+kind)
	for i := 0; isWanted && i < loansOfAKind; i++ {
		drawn := &program.Loan{Requests: d.between(2, 4), Millis: d.between(1, 100), OneWay: d.chance(70), Ends: d.chance(50), Throws: d.chance(15)}
		l := &loan{Program: program.Program{ID: fmt.Sprint(kind, "-loan-", i), Loan: drawn}, pause: d.IntN(activeMillis)}
		adapt(d.fork(), l)
		p.loans = append(p.loans, l)
	}
}

// addLoanTerms adds the contract of version B.
func (p *plan) addLoanTerms(sections map[string][]any, service map[string]any) {
	service["contracts"] = []string{broker.ContractDefault, program.NewTerms}
	sections["message_types"] = []any{map[string]any{"name": program.NewTerms}}
	messages := map[string]string{program.NewTerms: "initiator", broker.TypeDefault: "target"}
	if p.hasGrownContract {
		sections["message_types"], messages["added"] = append(sections["message_types"], map[string]any{"name": "added"}), "any"
	}
	sections["contracts"] = []any{map[string]any{"name": program.NewTerms, "messages": messages}}
}

func (w *world) playLoans(senders *redisbroker.Broker) {
	var playing sync.WaitGroup
	defer playing.Wait()
	q := w.entity(program.Loans)
	if w.has["failed-start"] { // which needs jobs on the version that will not start
		w.deployLoans(q)
	}
	w.spawn(&playing, func() { w.startLoans(senders, false) })
	if w.has["loan-branches"] { // so that they run in the interval that Redis loses
		w.awaitWaitingLoans(false)
		<-w.aim.begun.Done()
		w.signalLoans()
	}
	if !w.has["loan-versions"] {
		return
	}
	w.awaitWaitingLoans(false)
	w.deployLoans(q)
	w.startLoans(senders, true)
	w.awaitWaitingLoans(true)
	if newDice(w.seed, "loan rollback").chance(70) {
		_ = w.changeDeployment("roll back", q, w.withdraw) // after a fault, the jobs only have less cause to move
		w.awaitSwitch(q)
	}
	w.upgradeJobs(q)
}

// deployLoans makes version B a canary in the runs that have one, unless it is to fail at a start.
func (w *world) deployLoans(q *entity) {
	if w.deployB(q) == nil && w.has["failed-start"] && w.has["canary"] {
		_ = w.changeDeployment("promote the canary of", q, model.Deployment.Promote) // otherwise the canary fails to start
	}
	w.awaitSwitch(q)
}

func (w *world) startLoans(senders *redisbroker.Broker, late bool) {
	var starting sync.WaitGroup
	for _, l := range w.loans {
		w.spawn(&starting, func() {
			if l.isLate == late && w.sleep(millis(l.pause)) {
				_ = w.record(sendMessage, func() error { // the checker reads the error
					_, err := senders.Send(w.ctx, program.Loans, broker.Outgoing{MessageID: l.ID, Body: program.Encode(l.Program)})
					return err
				}, l.ID)
			}
		})
	}
	starting.Wait()
}

func (w *world) awaitsSignal(l *loan) bool {
	job, err := w.broker.Job(w.ctx, program.Loans, l.ID, "")
	return err == nil && job.Status == broker.JobWaiting && job.WaitsFor == fmt.Sprintf("signal %q", program.LoanSignal)
}

// awaitWaitingLoans gives them some time to begin their dialogs. A fault or a poison message may keep them from it.
func (w *world) awaitWaitingLoans(late bool) {
	deadline := time.Now().Add(millis(activeMillis))
	for _, l := range w.loans {
		for l.Loan.Waits && l.isLate == late && !w.awaitsSignal(l) && time.Now().Before(deadline) && w.sleep(50*time.Millisecond) {
		}
	}
}

func (w *world) signalLoans() {
	for _, l := range w.loans {
		if l.Loan.Waits && w.awaitsSignal(l) {
			_, _ = w.broker.SignalJob(w.ctx, program.Loans, l.ID, "", broker.JobSignal{Name: program.LoanSignal}) // the next round tries again
		}
	}
}

// awaitLoanBranches prolongs the interval that Redis will lose, until it has a step that ran after a reply.
func (w *world) awaitLoanBranches(begin time.Time) {
	followsReply := func(a program.Mark) bool { return w.isLoan(a.Program) && program.FollowsReply(a.Call) }
	for w.has["loan-branches"] && time.Since(begin) < horizon*2/3 {
		attempts, _ := readAttemptLog(w.t.Dir) // the checker reports an error
		if slices.ContainsFunc(attempts, followsReply) || !w.sleep(100*time.Millisecond) {
			return
		}
	}
}

func (p *plan) isLoan(id string) bool {
	return slices.ContainsFunc(p.loans, func(l *loan) bool { return l.ID == id })
}

func (w *world) writeLicence(text string) {
	w.must(os.WriteFile(w.path(licenceFile), []byte(text), 0o600))
}

// failStart restarts the hosts while the deployed version of the loans cannot start. Its jobs get their signals meanwhile, and new ones begin.
// All of them wait, unless it is a canary.
func (w *world) failStart(f fault) {
	restartWith := func(licence string) {
		w.writeLicence(licence)
		for _, host := range w.hosts {
			w.must(host.Restart(w.ctx, syscall.SIGTERM))
		}
	}
	w.awaitEvent(awaitedSwitch, program.Loans, switchTimeout)
	q := w.entity(program.Loans)
	if d, err := w.broker.Deployment(w.ctx, w.pluginOf(q)); err == nil && d.Digest == "" { // an earlier fault has undone the deploy
		w.deployLoans(q)
	}
	w.awaitWaitingLoans(false)
	deployed, _ := w.broker.Deployment(w.ctx, w.pluginOf(q)) // without it, nothing is recorded
	restartWith(program.SpoiledLicence)
	if len(w.every(startedLateLoans)) == 0 { // a run can have this fault twice
		w.history.add(event{verb: startedLateLoans, subject: program.Loans, begin: time.Now()})
		w.startLoans(w.broker, true)
	}
	w.signalLoans()
	w.sleep(millis(f.millis))
	w.watchFailedStart(q, deployed)
	restartWith(validLicence)
}

// repairLender follows the runbook: it dead-letters the poison message, and enables the queue. Faults can turn that OFF for a healthy message.
func (w *world) repairLender(q *entity) {
	info, err := w.broker.Queue(w.ctx, q.name)
	if err != nil || info.Disabled == nil { // the next round tries again
		return
	}
	number := info.Disabled.SequenceNumber
	waiting, err := w.broker.Peek(w.ctx, q.name, number, 1)
	var request program.LoanRequest
	if err == nil && len(waiting) == 1 && waiting[0].SequenceNumber == number && json.Unmarshal(waiting[0].Body, &request) == nil && request.Upset == program.Poisons {
		err = w.record("dead-letter the poison of", func() error { return w.broker.DeadLetterMessage(w.ctx, q.name, number, repairReason, "") }, request.Loan)
	}
	if err == nil {
		_ = w.setStatus(q, broker.QueueActive) // the next round tries again
	}
}

// isLoansLetter reports whether a dead letter is a request that was poison, or was left when its dialog ended. The checker asks whether its
// workflow heard of that.
func isLoansLetter(m *broker.Message) bool {
	var request program.LoanRequest
	isRequest := json.Unmarshal(m.Body, &request) == nil && request.Millis > 0 // which no LoanEntry has
	return isRequest && (m.Dead.Reason == repairReason || m.Dead.Reason == model.ReasonNoConversation)
}

func (w *world) collectLoans(found *evidence) error {
	if len(w.loans) == 0 {
		return nil
	}
	return w.eachMessage(w.entity(program.LoanBook), func(m *broker.Message) {
		var entry program.LoanEntry
		w.must(json.Unmarshal(m.Body, &entry))
		found.loanBook = append(found.loanBook, entry)
	})
}

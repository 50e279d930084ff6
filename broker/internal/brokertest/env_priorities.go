package brokertest

import (
	"fmt"

	"parley/broker"
)

// priorities has the helpers for priority rules and dialogs of different levels.
type priorities part

// set replaces all rules.
func (pr priorities) set(rules ...broker.PriorityRule) {
	pr.t.Helper()
	for i := range rules {
		rules[i].Name = fmt.Sprint("rule", i)
	}
	pr.env.apply(broker.Definitions{Priorities: rules})
	defs, err := pr.h.Broker.Defined(pr.ctx)
	if err != nil {
		pr.t.Fatal(err)
	}
	for i := len(rules); i < len(defs.Priorities); i++ {
		if err := pr.h.Broker.Remove(pr.ctx, broker.PriorityRule{Name: fmt.Sprint("rule", i)}.Ref()); err != nil {
			pr.t.Fatal(err)
		}
	}
}

// twoLevels begins three dialogs and returns their targets, which can all answer. The initiators of a (level 9 on homeQueue) and b (level 2)
// share a group; that of other (level 5) has its own.
func (pr priorities) twoLevels() (a, b, other string) { return pr.levelsBegun(0, 1) }

// levelsBegun is twoLevels with a (0) and b (1) begun in that order: the second joins the group that is named after the first.
func (pr priorities) levelsBegun(order ...int) (a, b, other string) {
	pr.t.Helper()
	pr.env.contract.define()
	pr.set(broker.PriorityRule{Contract: askContract, Local: homeSvc, Level: 9},
		broker.PriorityRule{Contract: broker.ContractDefault, Local: homeSvc, Remote: workSvc, Level: 2})
	pr.env.apply(broker.Definitions{Services: []broker.Service{{Name: "//t/Other", Queue: workQueue, Contracts: []string{broker.ContractDefault}}}})
	dialogs := []broker.Dialog{{From: homeSvc, To: askSvc, Contract: askContract}, {From: homeSvc, To: workSvc}}
	near, group := [2]string{}, ""
	for _, i := range order {
		dialogs[i].Group = group
		side, err := pr.h.Broker.Begin(pr.ctx, dialogs[i])
		if err != nil {
			pr.t.Fatal(err)
		}
		near[i], group = side.Handle, side.Group
	}
	io := pr.env.dialog.beginWith("//t/Other", "")
	pr.env.dialog.sayTyped(near[0], noteType, "qa")
	pr.env.dialog.say(near[1], "qb")
	pr.env.dialog.say(io, "qo")
	w := pr.env.open(workQueue, 3)
	handles := map[string]string{}
	for _, u := range w.receive().Units {
		handles[name(u.Messages[0])] = u.Messages[0].Conversation
		w.commit(u)
	}
	w.close()
	pr.equal("levels", []int{pr.env.dialog.endpoint(near[0]).Priority, pr.env.dialog.endpoint(near[1]).Priority, pr.env.dialog.endpoint(io).Priority}, "[9 2 5]")
	return handles["qa"], handles["qb"], handles["qo"]
}

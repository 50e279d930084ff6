package admin

import (
	"fmt"
	"strconv"
	"strings"

	"parley/api"
	"parley/internal/model/convert"
	"parley/internal/text/english"
)

// stepGroups collects the committed steps of children by name, since children mostly run the same code.
type stepGroups struct {
	names    []string // in the order in which they were found
	children map[string][]descendant
}

func (g *stepGroups) add(child descendant, step *api.JobStep) {
	name := fmt.Sprintf("step %q", step.Name)
	if step.Child != nil {
		name = "the whole job"
	}
	known := g.children[name]
	if len(known) == 0 {
		g.names = append(g.names, name)
	} else if known[len(known)-1].ID == child.ID { // a loop
		return
	}
	if g.children == nil {
		g.children = map[string][]descendant{}
	}
	g.children[name] = append(known, child)
}

func (g *stepGroups) String() string {
	const most = 10
	var parts []string
	for _, name := range g.names[:min(len(g.names), most)] {
		parts = append(parts, name+" of "+childNames(g.children[name]))
	}
	if more := len(g.names) - most; more > 0 {
		parts = append(parts, "and "+english.Plural(more, "other step"))
	}
	return strings.Join(parts, "; ")
}

// childNames writes a grandchild as "parcel" > "label".
func childNames(children []descendant) string {
	const most = 6 // one more than FirstFew shows
	var names []string
	for _, child := range children[:min(len(children), most)] {
		quoted := convert.All(child.path, func(name *string) string { return strconv.Quote(*name) })
		names = append(names, strings.Join(quoted, " > "))
	}
	if len(children) == 1 {
		return "child " + names[0]
	}
	return fmt.Sprintf("%s children (%s)", english.GroupDigits(int64(len(children))), english.FirstFew(names))
}

// warnings names what the children have committed, and the children of which that is not known.
func (t *rerunTree) warnings() (warnings []string) {
	if len(t.kept.names) > 0 {
		warnings = append(warnings, "the rerun repeats what children have committed and not undone, with new idempotency keys: "+t.kept.String())
	}
	if len(t.undone.names) > 0 { // a journal does not say which steps an undo step is for
		warnings = append(warnings, "the rerun repeats steps of children whose undo steps have run; check that those undid "+t.undone.String())
	}
	if len(t.unfinished) > 0 {
		warnings = append(warnings, "the rerun may run beside "+childNames(t.unfinished)+", still unfinished; wait for that, or cancel it")
	}
	warnUnknown := func(children []descendant, why string) {
		if len(children) > 0 {
			warnings = append(warnings, "the rerun may repeat committed steps of "+childNames(children)+", which the plan cannot list: "+why)
		}
	}
	warnUnknown(t.gone, "no record is stored. A finished job is evicted after a while, and a child that never started has none")
	if len(t.forbidden) > 0 {
		warnUnknown(t.forbidden, fmt.Sprintf("queue %q is outside the scope of your token", t.forbidden[0].Queue))
	}
	if len(t.unreadable) > 0 {
		warnUnknown(t.unreadable, sharedText(t.firstFailure))
	}
	warnUnknown(t.unread, fmt.Sprintf("it reads at most %s children, %d MiB of journals, and for %s", english.GroupDigits(maxTreeJobs), maxTreeBytes>>20, maxTreeTime))
	return warnings
}

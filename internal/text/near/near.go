// Package near suggests the intended name for a misspelled one, for "did you mean" errors.
//
// It has no side effects. The command and brokers call it when they reject a name.
package near

import (
	"fmt"
	"strings"

	"github.com/agnivade/levenshtein"

	"parley/broker"
)

// Name returns the entry of known that is closest to got, ignoring case, or "" if none is close. Up to a third of the letters may
// differ (at least one, but never all).
func Name(got string, known []string) string {
	n := len([]rune(got))
	best, least := "", min(max(1, n/3), n-1)
	for _, k := range known {
		if n-len(k) > least { // the distance is at least that, and computing it for a huge name takes seconds
			continue
		}
		d := levenshtein.ComputeDistance(strings.ToLower(got), strings.ToLower(k))
		if k != got && (d < least || d == least && (best == "" || k < best)) {
			best, least = k, d
		}
	}
	return best
}

// Hint returns a "did you mean" question for the entry of known that is closest to got, or otherwise if none is close.
func Hint(got string, known []string, otherwise string) string {
	if n := Name(got, known); n != "" {
		return fmt.Sprintf("did you mean %q?", n)
	}
	return otherwise
}

// lists are the commands that list each kind of definition.
var lists = map[broker.EntityKind]string{
	broker.KindQueue: "queue", broker.KindService: "service", broker.KindMessageType: "type", broker.KindContract: "contract",
	broker.KindPriority: "priority", broker.KindNotification: "notification", broker.KindSchedule: "schedule", broker.KindPluginTemplate: "plugin",
}

// NotFound returns an error like base that the namespace has no r. known are the existing names of that kind.
// The remedy, which may name another definition, is its hint.
func NotFound(base *broker.Error, r broker.Ref, namespace string, known []string) *broker.Error {
	fact, hint := missing(r, namespace, known)
	return base.With("%s", fact).WithHint("%s", hint)
}

func missing(r broker.Ref, namespace string, known []string) (fact, hint string) {
	kind := strings.ReplaceAll(string(r.Kind), "_", " ")
	otherwise := "parley " + lists[r.Kind] + " list shows what it has"
	switch {
	case len(known) == 0:
		return fmt.Sprintf("there is no %s in namespace %q, nor any other %s", r, namespace, kind), ": check --namespace, or define it with parley apply"
	case r.Kind == broker.KindQueue && strings.HasSuffix(r.Name, "/"): // a shell took $DeadLetterQueue for a variable
		return fmt.Sprintf("there is no %s", r), fmt.Sprintf("; put a path that holds a $ in quotes: '%s'", broker.Path{Entity: strings.TrimSuffix(r.Name, "/"), Sub: broker.SubDeadLetter})
	case r.Kind == broker.KindQueue && strings.Contains(r.Name, "/$"):
		otherwise = fmt.Sprintf("the path of dead letters is '%s'", broker.Path{Entity: "QUEUE", Sub: broker.SubDeadLetter})
	}
	return fmt.Sprintf("there is no %s in namespace %q", r, namespace), "; " + Hint(r.Name, known, otherwise)
}

//go:build sdks && long

package sdks

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/host/guest"
)

// spanShape is what two runs of a program have in common of a span.
type spanShape struct {
	Name         string
	Parent, Kind int
	Failed       bool
	Keys, Events []string
}

// describeShapes has a line for each span, with its ancestors. They are sorted, because parallel spans start in any order.
func describeShapes(spans []spanShape) (lines []string) {
	paths := []string{""}
	for _, s := range spans {
		paths = append(paths, paths[s.Parent]+"/"+s.Name)
		lines = append(lines, fmt.Sprint(paths[len(paths)-1], " kind ", s.Kind, " failed ", s.Failed, " ", slices.Sorted(slices.Values(s.Keys)), s.Events))
	}
	slices.Sort(lines)
	return lines
}

// TestTypeScriptAITelemetry: the unmodified package ai makes the same spans in a plugin as on Node.
func TestTypeScriptAITelemetry(t *testing.T) {
	dir := withPackages(t, "testdata/vendors/ai")
	node := exec.CommandContext(t.Context(), "node", "expected.js")
	node.Dir, node.Stderr = dir, os.Stderr
	output, err := node.Output()
	var onNode, inPlugin []spanShape
	if err := errors.Join(err, json.Unmarshal(output, &onNode)); err != nil || len(onNode) < 20 {
		t.Fatalf("Node printed %d spans: %v", len(onNode), err)
	}
	p, _ := loadCaller(t, dir, http.NotFoundHandler(), guest.Options{})
	res := run(t, p, plain("", ""))
	want(t, res)
	for _, s := range res.Spans {
		shape := spanShape{Name: s.Name, Parent: s.Parent, Kind: max(s.Kind, 1), Failed: s.Failed}
		for _, a := range s.Attributes {
			shape.Keys = append(shape.Keys, string(a.Key))
		}
		for _, e := range s.Events {
			shape.Events = append(shape.Events, e.Name)
		}
		inPlugin = append(inPlugin, shape)
	}
	t.Logf("%d spans", len(inPlugin))
	if diff := cmp.Diff(describeShapes(onNode), describeShapes(inPlugin)); diff != "" {
		t.Errorf("- on Node, + in a plugin\n%s", diff)
	}
}

package redisbroker

import (
	"fmt"
	"strings"
	"testing"

	"parley/broker"
	"parley/broker/redisbroker/internal/scripts"
)

func TestALuaErrorNamesItsFileAndLine(t *testing.T) {
	for file, statement := range map[string]string{
		"append.lua":         "local from, places, numbers = nil, '', {}",
		"lib/entry.lua":      "c.seq = c.seq + 1",
		"lazy/scheduled.lua": "c.scheduled = c.scheduled + 1",
	} {
		text, _ := scripts.ScriptFiles.ReadFile(file)
		before, _, _ := strings.Cut(string(text), statement)
		want := fmt.Sprintf("%s:%d", file, strings.Count(before, "\n")+1)
		x := newRig(t, func(_, source string) string {
			return strings.Replace(source, statement, "local _ = c.no.field "+statement, 1)
		})
		if _, err := x.b.Send(t.Context(), "q", broker.Outgoing{Delay: 1}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error at %s", err, want)
		}
	}
}

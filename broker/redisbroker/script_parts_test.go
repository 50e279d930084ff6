package redisbroker

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/broker/redisbroker/internal/scripts"
)

// TestFunctionsOfParts holds what single functions of the scripts promise, where a whole script takes a rare history to show it.
func TestFunctionsOfParts(t *testing.T) {
	cases := map[string]struct {
		lua  string
		want []string
	}{
		"bylane finds a ref of another lane among more than a chunk of the usual one": {`
local refs, seen = {'1-0', '2-0/7'}, {}
for i = 3, 4002 do refs[i] = i .. '-0' end
bylane({P = ''}, refs, 1, #refs, function(key, _, n) seen[#seen + 1] = key .. ' ' .. n end)
table.sort(seen)
return seen`, []string{"s:5 1", "s:5 4000", "s:7 1"}},
		"after lock_free the context does not take a group for free": {`
local c = {P = '{parts}:', lock = {}, nlockd = 0}
local before = lock_get(c, 's:a')
lock_free(c, {n = 1, group = {'s:a'}}, 'r1')
return {before or 'free', lock_get(c, 's:a') or 'free'}`, []string{"free", "r1"}},
	}
	onBothFixtures(t, func(t *testing.T, fx *fixture) {
		for name, c := range cases {
			script, err := scripts.JoinParts(strings.Fields("names base entry lock stored take fresh"), c.lua)
			if err != nil {
				t.Fatal(err)
			}
			got, err := fx.b.conn.Redis().Eval(t.Context(), script, nil).StringSlice()
			if d := cmp.Diff(c.want, got); err != nil || d != "" {
				t.Errorf("%s: %v (-want +got):\n%s", name, err, d)
			}
		}
	})
}

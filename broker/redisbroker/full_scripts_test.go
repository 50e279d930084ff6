package redisbroker

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"parley/broker/redisbroker/internal/scripts"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// needsRoom matches the calls that a full Redis may reject, because they add data. Every other call frees memory, keeps readers working
// or only reads.
var needsRoom = regexp.MustCompile(`^> (` + strings.Join([]string{
	`(activity|adopt|append|arrive|configure|define|job_append|job_drop|job_pin|job_rerun|job_signal|job_supply|publish|resubmit|schedule|schedule_run|trial) `,
	`plain `, // readers fall back on turn
	`token .* send `,
	`schedule_put .*" "" \d+ type `, `schedule_arm \S+ \S+ \d+ set \S+ \S+ \S+ \d`,
	`due (?s:.*):rsdl\n`,                           // a run-time schedule sends its message
	`job_show .* [1-9]\d*\n`, `job_poll \S+ [1-9]`, // a waiter then only polls
	`apply_effects .*\n\+ effect 1 [^EXZ]`,
	`receipt .*\n\+ effect 1 A .* ""\n`, // of no group
}, "|") + `)`)

// On a full Redis, a commit with effects also records how much it has added, which takes its reader off the plain script.
var (
	newHold   = regexp.MustCompile(`(?m)^      \+ (held = \|0\|0\|0\|-?\d+\||(state|journal)_growth = \d+)\n`)
	plainFlag = regexp.MustCompile(`(?m)^(    reply .*) plain$`)
)

// TestScriptsThatFreeMemoryWorkOnAFullServer plays the cases of TestScripts again, with the server full during each call under test.
func TestScriptsThatFreeMemoryWorkOnAFullServer(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	t.Parallel()
	for _, name := range scripts.Names {
		t.Run(name, func(t *testing.T) {
			server := redistest.Borrow(t)
			defer server.Client(t).ConfigSet(context.Background(), "maxmemory", "0")
			cases, err := os.ReadFile(filepath.Join(scriptCases, name+".txt"))
			if err != nil {
				t.Fatal(err)
			}
			call := regexp.MustCompile(`(?m)^> ` + name + ` .*\n(?:(?:\+|   ) .*\n)*`)
			if !call.Match(cases) {
				t.Fatal("no case calls the script")
			}
			full := call.ReplaceAllStringFunc(string(cases), func(step string) string {
				if needsRoom.MatchString(step) {
					return step
				}
				return ". redis CONFIG SET maxmemory 1\n" + step + ". redis CONFIG SET maxmemory 0\n"
			})
			if full == string(cases) {
				return
			}
			got := playCases(t, server.URL(), full)
			if name == "turn" {
				if !newHold.MatchString(got) {
					t.Error("no commit has noted that the server is full")
				}
				got, full = plainFlag.ReplaceAllString(newHold.ReplaceAllString(got, ""), "$1"), plainFlag.ReplaceAllString(full, "$1")
			}
			compareCases(t, "a full server", got, full)
		})
	}
}

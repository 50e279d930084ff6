package httpapi_test

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"testing"
	"time"

	"parley/internal/testkit/apitest"
	"parley/internal/testkit/redistest"
)

// BenchmarkIdleConnections measures a host with 2,000 idle connections: its peak resident memory, and the Redis commands that they add.
// Run it with -benchtime 1x.
func BenchmarkIdleConnections(b *testing.B) {
	const connections, window = 2000, 10 * time.Second
	for name, line := range map[string]func(i int) string{
		"long polls":             func(int) string { return "POST /v1/queues/q/receive?wait=5m" },
		"long polls of sessions": func(i int) string { return fmt.Sprint("POST /v1/queues/q/receive?wait=5m&session=", i) },
		"event streams":          func(int) string { return "GET /v1/events/stream" },
	} {
		b.Run(name, func(b *testing.B) {
			server := redistest.Start(b)
			h := apitest.NewNamespace(b, server.URL(), "idle").Serve(`{host: {api: {listen: "127.0.0.1:0"}}, queues: [{name: q}]}`)
			rdb := server.Client(b)
			commandRate := func() float64 {
				before := number(b, `total_commands_processed:(\d+)`, rdb.Info(b.Context(), "stats").Val())
				<-time.After(window)
				return (number(b, `total_commands_processed:(\d+)`, rdb.Info(b.Context(), "stats").Val()) - before) / window.Seconds()
			}
			alone := commandRate()
			for i := range connections {
				go func() {
					resp, err := http.DefaultClient.Do(h.Request(line(i), ""))
					if err == nil && resp.Header.Get("Content-Type") != "text/event-stream" && b.Context().Err() == nil {
						b.Errorf("a connection ended with %s", resp.Status)
					}
				}()
			}
			redistest.Eventually(b, "all are connected", func() bool {
				open, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", h.Process.Pid))
				return len(open) > connections
			})
			commandRate() // while they settle
			b.ReportMetric(commandRate()-alone, "commands/s")
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", h.Process.Pid))
			b.ReportMetric(number(b, `VmHWM:\s*(\d+)`, string(status))/1024, "MiB")
			b.ReportMetric(0, "ns/op")
		})
	}
}

func number(b *testing.B, pattern, text string) float64 {
	found := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if found == nil {
		b.Fatalf("no %s in %s", pattern, text)
	}
	n, _ := strconv.ParseFloat(found[1], 64)
	return n
}

package test

import (
	"os"
	"strings"
	"testing"

	"parley/internal/testkit/redistest"
)

func TestMain(m *testing.M) {
	if worker := strings.Fields(os.Getenv(crashingWorkerVariable)); len(worker) == 3 {
		runCrashingWorker(worker[0], worker[1], worker[2])
		return
	}
	if url := os.Getenv(fanOutHostVariable); url != "" {
		runFanOutHost(url)
		return
	}
	if description := os.Getenv(routeHostVariable); description != "" {
		runRouteHost(description)
		return
	}
	redistest.Main(m)
}

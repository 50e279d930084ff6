package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/bench/contenders"
)

// programSaying returns the path of a program that prints a line.
func programSaying(t *testing.T, line string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "server")
	if err := os.WriteFile(path, []byte("#!/bin/sh\necho '"+line+"'\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestEachNATSServerIsAContender(t *testing.T) {
	o, err := parse([]string{"-rows", "plain", "-nats-servers", programSaying(t, "nats-server: v2.9.1") + "," + programSaying(t, "nats-server: v2.14.2")})
	if err != nil {
		t.Fatal(err)
	}
	o.rows = rowsForEach(o.natsServers, o.rows)
	var against, measured []string
	for _, r := range o.rows {
		against = append(against, r.theirs)
	}
	for _, work := range workloads(o, nil, nil) {
		measured = append(measured, work.Name)
		if _, version, _ := strings.Cut(work.Name, ":"); !strings.Contains(work.Does, version) {
			t.Errorf("%s runs another server: %s", work.Name, work.Does)
		}
	}
	want := []string{"jetstream:2.9.1", "jetstream:2.14.2", "asynq", "bullmq"}
	if !slices.Equal(against, want) {
		t.Errorf("rows against %v, want %v", against, want)
	}
	want = append(want, contenders.ParleyPlain)
	if !slices.Equal(slices.Sorted(slices.Values(measured)), slices.Sorted(slices.Values(want))) {
		t.Errorf("workloads %v, want %v", measured, want)
	}
}

func TestBadNATSServersAreRejected(t *testing.T) {
	server := programSaying(t, "nats-server: v2.9.1")
	for list, want := range map[string]string{
		server + "-missing":             "no such file",
		server + "," + server:           "list each version once",
		programSaying(t, "Redis 7.0.0"): "is not a nats-server",
	} {
		if _, err := parse([]string{"-nats-servers", list}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("-nats-servers %s: %v, want an error with %q", list, err, want)
		}
	}
}

func TestChartLabelsEachVersion(t *testing.T) {
	var svg strings.Builder
	panel{bars: []bar{{contenders.JetStream, "NATS"}}}.draw(&svg, []summary{
		{Name: "jetstream:2.9.1", Median: 1, Highest: 1},
		{Name: "jetstream-steady-2000:2.9.1", Median: 1, Highest: 1},
		{Name: "jetstream:2.14.2", Median: 1, Highest: 1},
	}, 0)
	if got := svg.String(); strings.Count(got, "<rect") != 2 || !strings.Contains(got, ">NATS 2.9.1<") || !strings.Contains(got, ">NATS 2.14.2<") {
		t.Errorf("want one bar for each version:\n%s", got)
	}
}

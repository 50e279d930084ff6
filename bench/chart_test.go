package main

import (
	"encoding/xml"
	"os"
	"path/filepath"
	"testing"

	"parley/bench/contenders"
)

func TestChartScalesBarsByTheirMedians(t *testing.T) {
	path := filepath.Join(t.TempDir(), "chart.svg")
	err := writeChart(path, report{Workloads: []summary{
		{Name: contenders.ParleyPlain, Median: 50_000, Lowest: 40_000, Highest: 100_000},
		{Name: contenders.Asynq, Median: 25_000, Lowest: 20_000, Highest: 30_000},
		{Name: contenders.JetStream, NotRun: "not run"},
	}})
	if err != nil {
		t.Fatal(err)
	}
	content, _ := os.ReadFile(path)
	var svg struct {
		Rects []struct {
			Width string `xml:"width,attr"`
		} `xml:"rect"`
	}
	if err := xml.Unmarshal(content, &svg); err != nil {
		t.Fatal(err)
	}
	if len(svg.Rects) != 3 || svg.Rects[1].Width != "230.0" || svg.Rects[2].Width != "115.0" {
		t.Errorf("rectangles %v, want the background, and bars of a half and a quarter of %d", svg.Rects, barLongest)
	}
}

func TestChartRejectsAReportWithoutItsWorkloads(t *testing.T) {
	if err := writeChart(filepath.Join(t.TempDir(), "chart.svg"), report{}); err == nil {
		t.Error("an empty chart was written")
	}
}

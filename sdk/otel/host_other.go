//go:build !wasip1

package otel

import (
	"parley/sdk"
	"parley/sdk/internal/attempt"
	"parley/sdk/internal/current"
)

func hostOf(spans *attempt.Spans) attempt.Telemetry { return spans.Fake }

func runningUnit() *sdk.Unit { return current.Unit() }

func afterInit(install func()) { install() }

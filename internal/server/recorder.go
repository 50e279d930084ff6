package server

import (
	"context"
	"time"

	"parley/internal/diagnose/activity"
	"parley/internal/model"
	"parley/tracing"
)

// lastRecordTimeout bounds how long the plugins' last log lines can delay a shutdown while Redis does not answer.
const lastRecordTimeout = time.Second

// startRecorder starts what stores the statistics, logs and failures of the host's plugins.
func (s *Server) startRecorder() *activity.Recorder {
	o := activity.Options{Store: s.broker.Activity(), Host: s.opt.Name, Storage: s.logStorage(), Redact: s.opt.Redactor.Redact, Log: s.log}
	o.KeepAll, o.Unstored = s.opt.KeepAllAttempts, s.telemetry.CountUnstored
	o.IsSmall = func(plugin string) bool { return s.templates.Load().For(plugin) != nil }
	recorder := activity.Start(o)
	s.onClose(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, lastRecordTimeout)
		defer cancel()
		recorder.Close(ctx)
	})
	return recorder
}

// workerTelemetry also records the queue waits of deliveries under lock tokens, which have no plugin.
type workerTelemetry struct {
	*tracing.Pipeline
	recorder *activity.Recorder
}

// Received implements client.Pipeline.
func (t workerTelemetry) Received(ctx context.Context, path string, d model.Delivery) (context.Context, string) {
	t.recorder.Received(path, d)
	return t.Pipeline.Received(ctx, path, d)
}

func (s *Server) logStorage() int64 {
	if size := s.opt.Config.Host.LogStorage; size != nil {
		return int64(*size)
	}
	return activity.DefaultStorage
}

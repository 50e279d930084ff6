// Package server starts a complete host: plugins and native handlers, definitions, deployments, heartbeat, probes and telemetry.
//
// parley serve, dev and demo all start through [Open], and so does package parley, which is the simpler way to embed a host. A Server prints nothing,
// handles no signals and changes no process-wide state.
package server

// Package activitylog stores what hosts record about plugins: capped activity logs of log lines and failures, and a history of statistics. It may use
// package conn and lower layers. It is used by redisbroker.
//
// The contents are opaque here. Every key expires, and no queue depends on one.
package activitylog

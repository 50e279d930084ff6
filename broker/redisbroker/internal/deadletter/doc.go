// Package deadletter implements operator actions on dead letters and single waiting messages: resubmit, purge, edit and delete. It may use package inspect and
// lower layers. It is used by redisbroker and define.
package deadletter

// Package promote owns what is due: it becomes deliverable by the script due, and timers that repeat are armed again. It may
// use packages conn and catalog and lower layers. It is used by readers, receivers and views, so that each is right without a
// host; maintenance.
package promote

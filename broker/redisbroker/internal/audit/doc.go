// Package audit checks stored data against the rules of package invariant, and repairs it. It may use package inspect and
// lower layers. It is used by redisbroker.
package audit

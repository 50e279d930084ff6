// Package memoryshare keeps a template's plugin from filling Redis. A plugin may have four times what its node
// has free below 90 % of maxmemory. One that has more and still grows gets a mark (scripts/lazy/outgrown.lua), so the largest stop first and the others go on.
//
// The bound is on what a scan of the keys finds. What attempts add is counted only to know when to look.
// It may use package inspect and lower layers.
package memoryshare

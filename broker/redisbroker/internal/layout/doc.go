// Package layout is the table of the names under which jobs and workflows are stored in Redis. Go code uses its constants, and
// scripts use the same names from scripts/job/layout.lua, which TestGeneratedLua in package turn writes from job.go. Released hosts
// share the data, so a value never changes. docs/internals/redis.md describes the contents.
package layout

// Package cases keeps a released import path working.
//
// Deprecated: import parley/host/cases.
package cases

import "parley/host/cases"

// The types of parley/host/cases.
type (
	Attempt    = cases.Attempt
	Bytes      = cases.Bytes
	Call       = cases.Call
	Case       = cases.Case
	Content    = cases.Content
	Dead       = cases.Dead
	Difference = cases.Difference
	Effect     = cases.Effect
	Effects    = cases.Effects
	File       = cases.File
	Lifetime   = cases.Lifetime
	Logs       = cases.Logs
	Message    = cases.Message
	Options    = cases.Options
	Response   = cases.Response
	Result     = cases.Result
	Runner     = cases.Runner
	Setup      = cases.Setup
	State      = cases.State
	Step       = cases.Step
	Want       = cases.Want
)

// The constants of parley/host/cases.
const (
	Committed    = cases.Committed
	DeadLettered = cases.DeadLettered
	DefaultQueue = cases.DefaultQueue
	Folder       = cases.Folder
	Postponed    = cases.Postponed
	Released     = cases.Released
	RolledBack   = cases.RolledBack
)

// The variables and functions of parley/host/cases.
var (
	DefaultClock = cases.DefaultClock
	Find         = cases.Find
	Load         = cases.Load
	Open         = cases.Open
	Parse        = cases.Parse
	Plain        = cases.Plain
	Record       = cases.Record
	Text         = cases.Text
	Undead       = cases.Undead
	WantOf       = cases.WantOf
)

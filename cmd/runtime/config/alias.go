// Package config keeps a released import path working.
//
// Deprecated: import parley/host/config.
package config

import "parley/host/config"

// The types of parley/host/config.
type (
	Contract     = config.Contract
	Document     = config.Document
	Duration     = config.Duration
	File         = config.File
	Host         = config.Host
	Limits       = config.Limits
	MessageType  = config.MessageType
	Notification = config.Notification
	Outbound     = config.Outbound
	Parameter    = config.Parameter
	Plugin       = config.Plugin
	Poison       = config.Poison
	Priority     = config.Priority
	Push         = config.Push
	Queue        = config.Queue
	Retry        = config.Retry
	Rule         = config.Rule
	Schedule     = config.Schedule
	Secret       = config.Secret
	Service      = config.Service
	Size         = config.Size
	Subscription = config.Subscription
	Switch       = config.Switch
	Telemetry    = config.Telemetry
	Topic        = config.Topic
	Value        = config.Value
)

// The constants of parley/host/config.
const (
	MaxDepth       = config.MaxDepth
	MaxFileBytes   = config.MaxFileBytes
	MaxModuleBytes = config.MaxModuleBytes
	MaxValues      = config.MaxValues
	RegistryScheme = config.RegistryScheme
)

// The variables and functions of parley/host/config.
var (
	CheckCapability = config.CheckCapability
	Decode          = config.Decode
	Load            = config.Load
	Parse           = config.Parse
	ParseDuration   = config.ParseDuration
	ParseSize       = config.ParseSize
	ReadFile        = config.ReadFile
	ReadText        = config.ReadText
	Sample          = config.Sample
)

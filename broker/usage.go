package broker

import "time"

// UsageDays is for how many days before today a plugin's usage is kept.
const UsageDays = 70

// PluginUsage is what one plugin has used.
type PluginUsage struct {
	Plugin                     string
	Attempts, Failed, Messages int64
	HandlerTime                time.Duration
	Fuel, HTTPCalls            int64
}

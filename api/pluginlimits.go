package api

// PluginLimits bounds one attempt of a plugin.
type PluginLimits struct {
	Memory      int64  `json:"memory_bytes"`
	Time        string `json:"duration"`
	Fuel        uint64 `json:"fuel"` // 0: not limited
	Output      int    `json:"output_bytes"`
	Reply       int    `json:"reply_bytes"`
	Effects     int    `json:"effects"`
	EffectBytes int    `json:"effect_bytes"`
	HostCalls   int    `json:"host_calls"`
}

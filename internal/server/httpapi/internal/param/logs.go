package param

import "parley/api"

// Logs selects lines of a plugin's log.
type Logs struct {
	Level     string `query:"level" enum:"debug,info,warn,error" doc:"Only lines of this level and above"`
	MessageID string `query:"message_id" doc:"Only the lines of this message"`
	After     string `query:"after" doc:"Start after the line with this id"`
}

// Request converts l. Without After, it asks for the last so many lines.
func (l *Logs) Request(plugin string, last int) api.PluginLogsRequest {
	if l.After != "" {
		last = 0
	}
	return api.PluginLogsRequest{Plugin: plugin, Level: l.Level, MessageID: l.MessageID, After: l.After, Last: last}
}

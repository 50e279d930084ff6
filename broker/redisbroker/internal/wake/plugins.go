package wake

// ListenPlugins calls f with the name of each plugin whose deployment has changed, and with "" when that may have been missed, as at its start.
func (h *Hub) ListenPlugins(f func(plugin string)) (stop func()) { return h.listenAmong(h.plugs, f) }

// HintPlugin tells only this client that a plugin's deployment has changed, as a notification would tell all clients.
func (h *Hub) HintPlugin(plugin string) { h.tellAmong(h.plugs, plugin) }

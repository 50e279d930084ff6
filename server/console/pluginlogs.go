package console

import (
	"slices"
	"strings"

	"parley/api"
)

// tailLines is how many lines the log page shows.
const tailLines = 200

type pluginLogsPage struct {
	Lines  []api.PluginLogLine // newest first, so that new ones appear without scrolling
	Queues []string            // that the plugin handles
	Levels []string
	Full   bool
}

func showPluginLogs(v *visit) error {
	p := pluginLogsPage{Levels: api.LogLevels()[1:]}
	req := api.PluginLogsRequest{Plugin: v.Param("name"), Level: v.Param("level"), MessageID: strings.TrimSpace(v.Param("id")), Last: tailLines}
	err := v.admin.PluginLogs(v.ctx, req, func(line api.PluginLogLine) bool {
		p.Lines = append(p.Lines, line)
		return true
	})
	if err != nil {
		return err
	}
	if s, err := v.snapshot(); err == nil { // the log is of use without its links
		for _, q := range s.queues {
			if slices.ContainsFunc(q.Monitors, func(m api.HostMonitor) bool { return m.Plugin == req.Plugin }) {
				p.Queues = append(p.Queues, q.Name)
			}
		}
	}
	slices.Reverse(p.Lines)
	p.Full = len(p.Lines) == tailLines
	return v.render("pluginlogs", "plugins", req.Plugin, p)
}

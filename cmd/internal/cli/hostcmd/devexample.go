package hostcmd

import (
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"parley/broker"
	"parley/internal/config"
	"parley/internal/plugin/cases"
	"parley/internal/text/english"
)

// devExample returns the arguments of a parley command and of curl, to try the first queue of f.
func devExample(f *config.File, apiURL string) (command, curl string) {
	if len(f.Plugins) == 0 && len(f.PluginTemplates) > 0 {
		plugin := strings.TrimSuffix(f.PluginTemplates[0].Name, "*") + "demo"
		return commandArguments("plugin deploy %s --dir DIR", plugin), "--data-binary @FILE.wasm " + english.ShellWord(apiURL+"/v1/plugins/"+url.PathEscape(plugin)+"/versions")
	}
	var queue string
	var message *cases.Content
	if len(f.Plugins) > 0 {
		queue, message = broker.ParsePath(f.Plugins[0].Queue).Entity, acceptedMessage(f, &f.Plugins[0])
	} else {
		queue = f.Queues[0].Name
	}
	pattern, path := "send %s", "/v1/queues/"+url.PathEscape(queue)+"/messages"
	isJobQueue := slices.ContainsFunc(f.Queues, func(q config.Queue) bool { return q.Name == queue && q.Jobs != nil })
	if topic, _, ok := broker.SplitSubscription(queue); ok {
		queue, path = topic, "/v1/topics/"+url.PathEscape(topic)+"/messages"
	} else if isJobQueue {
		pattern, path = "job start %s", "/v1/queues/"+url.PathEscape(queue)+"/jobs"
	}
	target := english.ShellWord(apiURL + path)
	switch {
	case message == nil && isJobQueue: // a guessed type or input would make a dead letter, so curl lists the jobs
		return commandArguments(pattern+" --type TYPE --body %s", queue, "{}"), target
	case message == nil:
		message = &cases.Content{Body: "hello"}
	case isJobQueue:
		message.SessionID = "" // job start takes none
	}
	values := []any{queue}
	for _, field := range []struct{ flag, header, value string }{
		{"--type", "Parley-Message-Type", message.MessageType},
		{"--session", "Parley-Session-Id", message.SessionID},
	} {
		if field.value != "" {
			pattern, values = pattern+" "+field.flag+" %s", append(values, field.value)
			curl += "-H " + english.ShellWord(field.header+": "+field.value) + " "
		}
	}
	return commandArguments(pattern+" --body %s", append(values, message.Body)...), curl + "--data-raw " + english.ShellWord(message.Body) + " " + target
}

func commandArguments(pattern string, values ...any) string {
	return strings.TrimPrefix(english.Command(pattern, values...), "parley ")
}

// acceptedMessage returns the first message that the plugin handles in its test cases and that fits on a command line, or nil.
func acceptedMessage(f *config.File, p *config.Plugin) *cases.Content {
	const maxBody = 200
	if p.Source == "" {
		return nil
	}
	files, _ := cases.Find(filepath.Join(f.Path(p.Source), cases.Folder)) // plugin test reports what is wrong with them
	for _, file := range files {
		for _, c := range file.Cases {
			if len(c.Steps) == 0 || len(c.Steps[0].Messages) != 1 || len(c.State) > 0 {
				continue
			}
			m, want := c.Steps[0].Messages[0], c.Steps[0].Want
			isHandled := want == nil || (want.Outcome == "" || want.Outcome == cases.Committed) && want.Status != string(broker.JobFailed)
			isPlain := m.ConversationHandle == "" && len(m.Properties) == 0
			fits := m.Body != "" && len(m.Body) <= maxBody && !strings.ContainsFunc(m.Body+m.MessageType+m.SessionID, unicode.IsControl)
			if isHandled && isPlain && fits {
				return &m.Content
			}
		}
	}
	return nil
}

package demo

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"parley/host/pluginbuild"
	"parley/plugins/examples"
)

// build compiles an embedded example.
func (d *demo) build(ctx context.Context, name string) ([]byte, error) {
	start := time.Now()
	work, err := os.MkdirTemp("", "parley-demo-")
	if err != nil {
		return nil, fmt.Errorf("temporary folder: %w", err)
	}
	defer func() { _ = os.RemoveAll(work) }()
	source, err := examples.Sources.ReadFile(name + "/main.go")
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(work, "main.go"), source, 0o600); err != nil {
		return nil, err
	}
	code, err := pluginbuild.Compile(ctx, work)
	if err != nil {
		return nil, err
	}
	d.say("  built %s: %d KiB of WebAssembly in %.1f s", name, len(code)>>10, time.Since(start).Seconds())
	return code, nil
}

// webhook is one body to send, with what must become of it, judged without the
// plugin.
type webhook struct {
	event      string
	body       []byte
	repository string // "": the body has none
}

// readWebhooks returns the real bodies.
func readWebhooks() ([]webhook, error) {
	unzipped, err := gzip.NewReader(bytes.NewReader(examples.WebhookArchive))
	if err != nil {
		return nil, fmt.Errorf("embedded webhooks: %w", err)
	}
	var all []webhook
	for archive := tar.NewReader(unzipped); ; {
		file, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return nil, fmt.Errorf("embedded webhooks: %w", err)
		}
		body, err := io.ReadAll(archive)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file.Name, err)
		}
		event, _, _ := strings.Cut(file.Name, "__")
		w := webhook{event: event, body: body}
		var tree map[string]any
		if err := json.Unmarshal(body, &tree); err != nil {
			return nil, fmt.Errorf("%s: %w", file.Name, err)
		}
		if r, ok := tree["repository"].(map[string]any); ok {
			w.repository, _ = r["full_name"].(string)
		}
		all = append(all, w)
	}
}

// names is how often the dear webhook names its repository.
const names = 5000

// dearHook is a webhook that is in order, and dearer than the plugin's fuel
// limit allows: a decoder takes the last of many members of one name, so it has
// to read them all. The escaped slash makes each one slow to decode.
func dearHook() []byte {
	name := `"full_name": "octo\/import"`
	return []byte(`{"ref": "refs/heads/import", "repository": {` + strings.Repeat(name+", ", names-1) + name + `}, "sender": {"login": "bot"}}`)
}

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

	"parley/broker"
	"parley/internal/plugin/pluginbuild"
	"parley/plugins/examples"
)

// The fix of the plugin inventory declines a request for an obsolete part, instead of failing.
const (
	failingLine = `return fmt.Errorf("part %s: an order change made it obsolete, nothing can be withdrawn", r.Part)`
	fixedLines  = `u.Log(sdk.Info, fmt.Sprint("obsolete part: ", r.Part)); return answer(u, m, reply{Part: r.Part})`
)

// The canary of the plugin github-triage accepts the webhooks that the stable version dead-letters.
const (
	stableLine = `if hook.Repository.FullName == "" {`
	canaryLine = `if hook.Repository.FullName == "" && event == "" {`
)

// buildPlugins writes the modules of configFile into d.folder, and sets d.fix.
func (d *demo) buildPlugins(ctx context.Context) (err error) {
	for _, name := range []string{triage, inventory} {
		module, err := d.build(ctx, name, name, strings.NewReplacer())
		if err == nil {
			err = os.WriteFile(filepath.Join(d.folder, name+".wasm"), module, 0o600)
		}
		if err != nil {
			return err
		}
	}
	d.fix, err = d.build(ctx, inventory, "inventory-fixed", strings.NewReplacer(failingLine, fixedLines))
	return err
}

// build compiles an embedded example, after the edits.
func (d *demo) build(ctx context.Context, example, name string, edits *strings.Replacer) ([]byte, error) {
	start, work := time.Now(), filepath.Join(d.folder, name)
	source, err := examples.Sources.ReadFile(example + "/main.go")
	if err != nil {
		return nil, err
	}
	if err := errors.Join(os.Mkdir(work, 0o700), os.WriteFile(filepath.Join(work, "main.go"), []byte(edits.Replace(string(source))), 0o600)); err != nil {
		return nil, err
	}
	module, err := pluginbuild.Compile(ctx, work)
	if err == nil {
		d.say("   %s: %d KiB in %.1f s", name, len(module)>>10, time.Since(start).Seconds())
	}
	return module, err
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

func (w webhook) message() broker.Outgoing {
	return broker.Outgoing{Properties: map[string]string{"event": w.event}, Body: w.body}
}

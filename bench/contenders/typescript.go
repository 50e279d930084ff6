package contenders

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"parley/bench/measure"
	"parley/internal/plugin/pluginbuild"
)

// Names of the workloads that run the same handler as a TypeScript plugin and in BullMQ.
const (
	ParleyTriageTS = "parley-triage-ts"
	ParleyHTTPTS   = "parley-http-ts"
	BullMQTriage   = "bullmq-triage"
	BullMQHTTP     = "bullmq-http"
)

const typeScriptHTTPShare = 0.2

//go:embed bullmqhandlers.mjs
var bullmqHandlersScript []byte

// TypeScript returns the workloads that compare TypeScript plugins with BullMQ on Node.
func TypeScript(messages int, guests *Guests, node *Node) []measure.Workload {
	openBullMQ := func(ctx context.Context, addr string, args ...string) (*nodeDrain, error) {
		side, err := node.open(npmPackage{"bullmq", bullmqVersion, bullmqScript}, nodeConcurrency)(ctx, addr)
		if err != nil {
			return nil, err
		}
		drain := side.(*nodeDrain)
		return drain, drain.use(bullmqHandlersScript, args)
	}
	webhooks, calls := share(messages, asynqLargeShare), share(messages, typeScriptHTTPShare)
	return []measure.Workload{
		{
			Name: ParleyTriageTS, Kind: measure.Rate, Count: webhooks, Open: openParleyTriage(guests, "triage-ts"),
			Does: "GitHub webhooks of 12 KB on average, TypeScript plugin: reads three fields with message.json(fields) and sends them in the same transaction",
		},
		{
			Name: BullMQTriage, Kind: measure.Rate, Count: webhooks,
			Does: fmt.Sprintf("BullMQ %s, 1 worker, concurrency %d, the same webhooks without white space: adds three fields to a second queue (not atomic)", bullmqVersion, nodeConcurrency),
			Open: func(ctx context.Context, addr string) (measure.Side, error) {
				folder, err := goList(ctx, triagePackage)
				if err != nil {
					return nil, err
				}
				return openBullMQ(ctx, addr, "triage", filepath.Join(folder, "testdata"))
			},
		},
		{
			Name: ParleyHTTPTS, Kind: measure.Rate, Count: calls, Does: "TypeScript plugin with fetch, starting with no instance: " + httpWork,
			Open: func(ctx context.Context, addr string) (measure.Side, error) {
				return openParleyHTTP(ctx, addr, guests, "call-ts")
			},
		},
		{
			Name: BullMQHTTP, Kind: measure.Rate, Count: calls, Does: "BullMQ " + bullmqVersion + " with Node's fetch, in one process: " + httpWork,
			Open: func(ctx context.Context, addr string) (measure.Side, error) {
				api := startSlowAPI()
				drain, err := openBullMQ(ctx, addr, "http", api.URL)
				if err != nil {
					api.Close()
					return nil, err
				}
				return &bullmqCaller{drain, api, calls}, nil
			},
		},
	}
}

// bullmqCaller is a BullMQ worker whose handler calls a slowAPI.
type bullmqCaller struct {
	*nodeDrain
	api  *slowAPI
	want int
}

// Verify implements measure.Side.
func (b *bullmqCaller) Verify(ctx context.Context) error {
	return errors.Join(b.nodeDrain.Verify(ctx), b.api.called(b.want))
}

// Close implements measure.Side.
func (b *bullmqCaller) Close() error {
	defer b.api.Close()
	return b.nodeDrain.Close()
}

// goList returns the folder of a package or module.
func goList(ctx context.Context, args ...string) (string, error) {
	folder, err := exec.CommandContext(ctx, "go", append([]string{"list", "-f", "{{.Dir}}"}, args...)...).Output()
	if err != nil {
		return "", fmt.Errorf("go list %v: %w", args, err)
	}
	return strings.TrimSpace(string(folder)), nil
}

// buildTypeScript compiles a plugin in TypeScript. It wraps measure.ErrNotRun where there is no npm.
func buildTypeScript(ctx context.Context, name string) ([]byte, error) {
	if _, err := exec.LookPath("npm"); err != nil {
		return nil, fmt.Errorf("%w: npm is not installed", measure.ErrNotRun)
	}
	module, err := goList(ctx, "-m", "parley/bench")
	if err != nil {
		return nil, err
	}
	folder := filepath.Join(module, "guests", name)
	if _, err := os.Stat(filepath.Join(folder, "package-lock.json")); err == nil {
		install := exec.CommandContext(ctx, "npm", "ci", "--prefix", folder, "--prefer-offline", "--no-audit", "--no-fund", "--ignore-scripts")
		if err := install.Run(); err != nil {
			return nil, fmt.Errorf("%w: npm ci for %s: %v", measure.ErrNotRun, name, err)
		}
	}
	return pluginbuild.Compile(ctx, folder)
}

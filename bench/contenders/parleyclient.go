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
	"time"

	"parley/api"
	"parley/bench/measure"
	"parley/broker"
	"parley/internal/server/httpapi"
)

// ParleyNode is the workload of the row node.
const ParleyNode = "parley-node"

const nodeClient = "parley-client"

//go:embed parleyclient.mjs
var nodeClientScript []byte

// NodeClient returns the workload in which the Node client drains a queue through the HTTP API.
func NodeClient(messages int, node *Node) []measure.Workload {
	open := func(ctx context.Context, addr string) (measure.Side, error) {
		return openParleyNode(ctx, addr, node, 0)
	}
	return []measure.Workload{{
		Name: ParleyNode, Kind: measure.Rate, Count: share(messages, bullmqShare), Open: open,
		Does: "parley-client on node, 1 worker with default options, empty handler, JSON bodies; its CPU time includes the HTTP API in this process",
	}}
}

func openParleyNode(ctx context.Context, addr string, node *Node, concurrency int) (*parleyNode, error) {
	worker, err := node.open(npmPackage{name: nodeClient, script: nodeClientScript}, concurrency)(ctx, addr)
	if err != nil {
		return nil, err
	}
	p, err := openParley(ctx, addr)
	if err != nil {
		return nil, err
	}
	listener, err := httpapi.Listen("127.0.0.1:0", "", "")
	return &parleyNode{nodeDrain: worker.(*nodeDrain), parley: p, listener: listener}, err
}

// packNodeClient builds the client's tarball into folder, and returns its path. The working folder must be inside this module.
func packNodeClient(ctx context.Context, folder string) (string, error) {
	tree, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "parley").Output()
	if err != nil {
		return "", fmt.Errorf("find the module parley: %w", err)
	}
	if out, err := exec.CommandContext(ctx, filepath.Join(strings.TrimSpace(string(tree)), "clients/dist"), folder, "node").CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s: %w: %s", nodeClient, err, out)
	}
	tarballs, err := filepath.Glob(filepath.Join(folder, "*.tgz"))
	return strings.Join(tarballs, ""), err
}

type parleyNode struct {
	*nodeDrain
	parley   *parley
	listener *httpapi.Listener
}

// Prepare implements measure.Side.
func (n *parleyNode) Prepare(ctx context.Context, count int) error {
	if err := n.parley.define(ctx, false, parleySource); err != nil {
		return err
	}
	job := broker.Outgoing{Body: fmt.Appendf(nil, `{"body":%q}`, measure.Body())} // as BullMQ's jobs have it
	job.ContentType = "application/json"
	if err := n.parley.sendEach(ctx, count, parleyFill, func(int) broker.Outgoing { return job }); err != nil {
		return err
	}
	token, err := serveAPI(ctx, n.parley, n.listener, api.RoleListen)
	if err != nil {
		return err
	}
	n.addr, n.args = n.listener.Addr().String(), []string{token, parleySource}
	return n.nodeDrain.Prepare(ctx, count)
}

// Verify implements measure.Side.
func (n *parleyNode) Verify(ctx context.Context) error {
	return errors.Join(n.nodeDrain.Verify(ctx), n.parley.holds(ctx, parleySource, 0, 0), n.parley.audit(ctx))
}

// CPU implements measure.Burner.
func (n *parleyNode) CPU() (time.Duration, error) {
	worker, err := n.nodeDrain.CPU()
	host, hostErr := processCPU(os.Getpid())
	return worker + host, errors.Join(err, hostErr)
}

// Close implements measure.Side.
func (n *parleyNode) Close() error {
	return errors.Join(n.nodeDrain.Close(), n.listener.Shutdown(context.Background()), n.parley.Close())
}

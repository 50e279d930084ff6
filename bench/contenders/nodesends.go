package contenders

import (
	"context"
	_ "embed"
	"errors"
	"fmt"

	"parley/api"
	"parley/bench/measure"
)

// The workloads of the row node that send.
const (
	ParleyNodeSends  = "parley-node-sends"
	ParleyNodeStarts = "parley-node-starts"
	BullMQAdds       = "bullmq-adds"
)

//go:embed nodesends.mjs
var nodeSendsScript []byte

// NodeSends returns the workloads in which many callers in one Node process each send one message after another.
func NodeSends(messages int, node *Node) []measure.Workload {
	work := func(name, call string, open opener) measure.Workload {
		does := fmt.Sprintf("%d callers of %s in one Node process", nodeConcurrency, call)
		return measure.Workload{Name: name, Kind: measure.Rate, Count: share(messages, bullmqShare), Open: open, Does: does}
	}
	openParley := func(method string, defineQueue fillFunc) opener {
		return func(ctx context.Context, addr string) (measure.Side, error) {
			n, err := openParleyNode(ctx, addr, node, nodeConcurrency)
			return &parleyNodeSends{parleyNode: n, method: method, defineQueue: defineQueue}, err
		}
	}
	openBullMQ := func(ctx context.Context, addr string) (measure.Side, error) {
		side, err := node.open(npmPackage{"bullmq", bullmqVersion, bullmqScript}, nodeConcurrency)(ctx, addr)
		if err != nil {
			return nil, err
		}
		return side, side.(*nodeDrain).use(nodeSendsScript, []string{"add"})
	}
	return []measure.Workload{
		work(ParleyNodeSends, "parley-client's send, with the HTTP API in this process,", openParley("send", fillPlain)),
		work(ParleyNodeStarts, "its startJob", openParley("startJob", fillJobs)),
		work(BullMQAdds, "BullMQ's add", openBullMQ),
	}
}

type parleyNodeSends struct {
	*parleyNode
	method      string
	defineQueue fillFunc
}

// Prepare implements measure.Side.
func (n *parleyNodeSends) Prepare(ctx context.Context, count int) error {
	if err := n.defineQueue(ctx, n.parley, 0); err != nil {
		return err
	}
	token, err := serveAPI(ctx, n.parley, n.listener, api.RoleSend)
	if err != nil {
		return err
	}
	n.addr, n.parley.want = n.listener.Addr().String(), count
	if err := n.use(nodeSendsScript, []string{n.method, token, parleySource}); err != nil {
		return err
	}
	return n.nodeDrain.Prepare(ctx, count)
}

// Verify implements measure.Side.
func (n *parleyNodeSends) Verify(ctx context.Context) error {
	return errors.Join(n.nodeDrain.Verify(ctx), n.parley.holds(ctx, parleySource, n.parley.want, 0), n.parley.audit(ctx))
}

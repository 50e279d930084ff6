package contenders

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"

	"github.com/hibiken/asynq"

	"parley/admin"
	"parley/api"
	"parley/bench/measure"
	"parley/internal/server/httpapi"
	"parley/internal/testkit/clienttest"
)

// Names of the workloads that enqueue over HTTP.
const (
	ParleyAPI      = "parley-api"
	ParleyAPIKeyed = "parley-api-keyed"
	AsynqAPI       = "asynq-api"
)

const apiConnections = 64

func apiLoad(what string) string {
	return fmt.Sprintf("%d keep-alive connections from this process, one POST at a time each, to %s", apiConnections, what)
}

func parleyAPIWorkloads(messages int) []measure.Workload {
	return []measure.Workload{
		{Name: ParleyAPI, Kind: measure.Rate, Count: share(messages, sendsShare), Open: openParleyAPI(false), Does: apiLoad("the HTTP API, with a scoped send token")},
		{Name: ParleyAPIKeyed, Kind: measure.Rate, Count: share(messages, sendsShare), Open: openParleyAPI(true), Does: apiLoad("the same, each with an Idempotency-Key")},
	}
}

func asynqAPIWorkload(messages int) measure.Workload {
	return measure.Workload{
		Name: AsynqAPI, Kind: measure.Rate, Count: share(messages, asynqShare), Open: openAsynqAPI,
		Does: apiLoad("a net/http handler without authentication that reads the body, calls asynq's Enqueue and answers with the task's id"),
	}
}

// poster is the load of both sides. It writes its requests by hand, because an http.Client would take more CPU than either server.
type poster struct {
	idle    chan *posterConn
	all     []*posterConn
	headers string
	keyed   bool
}

type posterConn struct {
	net.Conn
	in   *bufio.Reader
	id   int
	sent int
}

func (p *poster) connect(addr net.Addr) error {
	p.idle = make(chan *posterConn, apiConnections)
	for i := range apiConnections {
		conn, err := net.Dial("tcp", addr.String())
		if err != nil {
			return err
		}
		p.all = append(p.all, &posterConn{Conn: conn, in: bufio.NewReader(conn), id: i})
		p.idle <- p.all[i]
	}
	return nil
}

func (p *poster) post(ctx context.Context, n int) error {
	defer context.AfterFunc(ctx, p.close)()
	body := measure.Body()
	head := fmt.Sprintf("POST /v1/queues/%s/messages HTTP/1.1\r\nHost: bench\r\nContent-Type: application/json\r\nContent-Length: %d\r\n%s", parleySource, len(body), p.headers)
	return fromMany(ctx, apiConnections, n, func(context.Context) error {
		conn := <-p.idle
		defer func() { p.idle <- conn }()
		key := ""
		if conn.sent++; p.keyed {
			key = fmt.Sprintf("Idempotency-Key: %d-%d\r\n", conn.id, conn.sent)
		}
		if _, err := io.WriteString(conn, head+key+"\r\n"+body); err != nil {
			return err
		}
		resp, err := http.ReadResponse(conn.in, nil)
		if err != nil {
			return err
		}
		if resp.StatusCode != http.StatusCreated {
			return fmt.Errorf("a send got %s", resp.Status)
		}
		return resp.Body.Close()
	})
}

func (p *poster) close() {
	for _, conn := range p.all {
		_ = conn.Close()
	}
}

// parleyAPI sends through the HTTP API.
type parleyAPI struct {
	*parley
	poster
	listener *httpapi.Listener
}

func openParleyAPI(keyed bool) func(context.Context, string) (measure.Side, error) {
	return func(ctx context.Context, addr string) (measure.Side, error) {
		p, err := openParley(ctx, addr)
		if err != nil {
			return nil, err
		}
		listener, err := httpapi.Listen("127.0.0.1:0", "", "")
		return &parleyAPI{p, poster{keyed: keyed}, listener}, err
	}
}

// serveAPI starts the HTTP API, and returns a token for the source queue.
func serveAPI(ctx context.Context, p *parley, listener *httpapi.Listener, role api.Role) (string, error) {
	operator := admin.New(clienttest.Of(p.broker))
	token, err := operator.CreateToken(ctx, api.CreateTokenRequest{Name: "bench", Role: role, Scopes: []string{parleySource}})
	if err != nil {
		return "", err
	}
	handler, err := httpapi.New(httpapi.Options{Admin: operator})
	if err != nil {
		return "", err
	}
	listener.Serve(handler)
	return token.Secret, nil
}

// Prepare implements measure.Side.
func (a *parleyAPI) Prepare(ctx context.Context, n int) error {
	token, err := serveAPI(ctx, a.parley, a.listener, api.RoleSend)
	if err != nil {
		return err
	}
	a.headers = "Authorization: Bearer " + token + "\r\n"
	a.want = n
	return errors.Join(a.define(ctx, false, parleySource), a.connect(a.listener.Addr()))
}

// Run implements measure.Side.
func (a *parleyAPI) Run(ctx context.Context) error { return a.post(ctx, a.want) }

// Verify implements measure.Side.
func (a *parleyAPI) Verify(ctx context.Context) error {
	return errors.Join(a.holds(ctx, parleySource, a.want, 0), a.audit(ctx))
}

// Close implements measure.Side.
func (a *parleyAPI) Close() error {
	a.poster.close()
	return errors.Join(a.listener.Shutdown(context.Background()), a.parley.Close())
}

// asynqAPI is the endpoint that a user of asynq would write.
type asynqAPI struct {
	poster
	client    *asynq.Client
	inspector *asynq.Inspector
	server    http.Server
	want      int
}

func openAsynqAPI(_ context.Context, addr string) (measure.Side, error) {
	connect := asynqConnect(addr)
	return &asynqAPI{client: asynq.NewClient(connect), inspector: asynq.NewInspector(connect)}, nil
}

func (a *asynqAPI) enqueue(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	task, err := a.client.EnqueueContext(r.Context(), asynq.NewTask("job", body))
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusCreated)
	fmt.Fprintf(w, `{"id":%q}`, task.ID)
}

// Prepare implements measure.Side.
func (a *asynqAPI) Prepare(_ context.Context, n int) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	a.server.Handler = http.HandlerFunc(a.enqueue)
	go func() { _ = a.server.Serve(listener) }() // it ends with Close
	a.want = n
	return errors.Join(a.client.Ping(), a.connect(listener.Addr()))
}

// Run implements measure.Side.
func (a *asynqAPI) Run(ctx context.Context) error { return a.post(ctx, a.want) }

// Verify implements measure.Side.
func (a *asynqAPI) Verify(context.Context) error { return checkPending(a.inspector, "default", a.want) }

// Close implements measure.Side.
func (a *asynqAPI) Close() error {
	a.poster.close()
	return errors.Join(a.server.Close(), a.client.Close(), a.inspector.Close())
}

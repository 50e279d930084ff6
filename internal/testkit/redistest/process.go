package redistest

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// process is the redis-server behind a [Server]: the one that runs, or the last one that did. Its methods are safe for concurrent use.
type process struct {
	opts options
	port int
	log  *tail

	mu     sync.Mutex // guards the fields below
	dir    string     // changed only by ReplaceWith, never during a start
	cmd    *exec.Cmd
	exited chan struct{} // closed when cmd has ended
}

func (p *process) addr() string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(p.port)) }

// start runs the process and waits until it answers.
func (p *process) start() error {
	bin, err := binary(p.opts.program)
	if err != nil {
		return err
	}
	cmd, err := p.command(bin)
	if err != nil {
		return err
	}
	cmd.Stdout, cmd.Stderr = p.log, p.log
	p.log.reset()
	if p.opts.clocked {
		if err := p.clocked(cmd); err != nil {
			return err
		}
	}
	if err := launch(cmd); err != nil {
		return fmt.Errorf("start %s: %w", bin, err)
	}
	exited := make(chan struct{})
	go func() {
		_ = cmd.Wait()
		close(exited)
	}()
	p.mu.Lock()
	p.cmd, p.exited = cmd, exited
	p.mu.Unlock()
	if err := p.awaitReady(exited, cmd.Process.Pid); err != nil {
		p.stop()
		return err
	}
	return nil
}

// command is the process, with its configuration.
func (p *process) command(bin string) (*exec.Cmd, error) {
	if p.opts.sentinel {
		return p.sentinelCommand(bin)
	}
	cmd := exec.Command(bin, "-")
	cmd.Stdin = strings.NewReader(p.opts.config(p.port, p.dir))
	return cmd, nil
}

// awaitReady polls until the process answers, and answers as itself: another
// process may have taken the port meanwhile.
func (p *process) awaitReady(exited <-chan struct{}, pid int) error {
	c := redis.NewClient(clientOptions(p.addr(), p.opts.password))
	defer func() { _ = c.Close() }()
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	own := fmt.Sprintf("process_id:%d\r\n", pid)
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for {
		info, err := info(ctx, c)
		if err == nil && strings.Contains(info, own) && !strings.Contains(info, "\r\nloading:1") {
			return nil
		}
		select {
		case <-tick.C:
		case <-exited:
			if strings.Contains(p.log.String(), "Address already in use") {
				return errPortTaken
			}
			return fmt.Errorf("redis-server ended at its start:\n%s", p.log.String())
		case <-ctx.Done():
			return fmt.Errorf("redis-server did not answer in %v (last: %v):\n%s", startTimeout, err, p.log.String())
		}
	}
}

// info asks a server that listens; a plain dial first keeps the client from
// logging each refused connection of a start.
func info(ctx context.Context, c *redis.Client) (string, error) {
	conn, err := net.Dial("tcp", c.Options().Addr)
	if err != nil {
		return "", err
	}
	_ = conn.Close()
	return c.Info(ctx, "server", "persistence").Result()
}

// stop kills the process and waits until it is gone.
func (p *process) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.cmd == nil {
		return
	}
	_ = p.cmd.Process.Kill()
	<-p.exited
}

// alive reports whether the process still runs.
func (p *process) alive() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-p.exited:
		return false
	default:
		return true
	}
}

func binary(program string) (string, error) {
	path, err := exec.LookPath(cmp.Or(program, os.Getenv(BinaryVariable), "redis-server"))
	if err != nil {
		return "", fmt.Errorf("%w (%v)", errNoBinary, err)
	}
	return path, nil
}

// launcher is one goroutine on one thread that lives as long as the process.
// The kernel's parent-death signal follows the thread that started a child, not
// the process, and the Go runtime ends idle threads: a server started from any
// other goroutine could be killed in the middle of a test.
var launcher = sync.OnceValue(func() chan<- func() {
	work := make(chan func())
	go func() {
		runtime.LockOSThread()
		for f := range work {
			f()
		}
	}()
	return work
})

// launch starts cmd so that it is killed when this process dies.
func launch(cmd *exec.Cmd) error {
	dieWithParent(cmd)
	done := make(chan error, 1)
	launcher() <- func() { done <- cmd.Start() }
	return <-done
}

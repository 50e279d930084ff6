package rig

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"
)

// readyTimeout is how long a host may take until it is ready. It may have to compile plugins on a busy machine.
const readyTimeout = 5 * time.Minute

// Host is a process that prints "ready" once it serves, as parley serve does.
type Host struct {
	Binary string
	Args   []string
	Env    []string  // added to that of this process
	Log    io.Writer // also gets its standard error; may be nil

	cmd    *exec.Cmd
	tail   *lastLines
	exited chan struct{}
	exit   error // valid once exited is closed
}

// Start returns when the host is ready.
func (h *Host) Start(ctx context.Context) error {
	cmd, tail, exited := exec.Command(h.Binary, h.Args...), &lastLines{}, make(chan struct{})
	cmd.Env = append(cmd.Environ(), h.Env...)
	if cmd.Stderr = tail; h.Log != nil {
		cmd.Stderr = io.MultiWriter(tail, h.Log)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	h.cmd, h.tail, h.exited = cmd, tail, exited
	ready := make(chan error, 1)
	go func() {
		line, err := bufio.NewReader(out).ReadString('\n')
		if err == nil && line != "ready\n" {
			err = fmt.Errorf("it printed %q", line)
		}
		ready <- err
		_, _ = io.Copy(io.Discard, out)
		h.exit = cmd.Wait()
		close(exited)
	}()
	select {
	case err = <-ready:
	case <-time.After(readyTimeout):
		err = fmt.Errorf("it was not ready after %v", readyTimeout)
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		h.Kill()
		return fmt.Errorf("start a host: %w\n%s", err, h.LastLines())
	}
	return nil
}

// Signal sends a signal to the process.
func (h *Host) Signal(sig os.Signal) error { return h.cmd.Process.Signal(sig) }

// Kill returns when the process is gone.
func (h *Host) Kill() {
	_ = h.cmd.Process.Kill() // it may have exited
	<-h.exited
}

// Exited reports whether the process has ended.
func (h *Host) Exited() bool {
	select {
	case <-h.exited:
		return true
	default:
		return false
	}
}

// Restart ends the host with a signal and starts it again.
func (h *Host) Restart(ctx context.Context, sig syscall.Signal) error {
	if err := h.Stop(sig); err != nil {
		return err
	}
	return h.Start(ctx)
}

// Stop ends the host with a signal. After SIGTERM it must exit with 0.
func (h *Host) Stop(sig syscall.Signal) error {
	if err := h.Signal(sig); err != nil {
		return fmt.Errorf("%w: %s", err, h.LastLines())
	}
	if <-h.exited; sig == syscall.SIGTERM && h.exit != nil {
		return fmt.Errorf("a host that was asked to stop ended with %w: %s", h.exit, h.LastLines())
	}
	return nil
}

// LastLines returns the end of the process's standard error.
func (h *Host) LastLines() string {
	h.tail.mu.Lock()
	defer h.tail.mu.Unlock()
	return string(bytes.TrimSpace(h.tail.buf))
}

type lastLines struct {
	mu  sync.Mutex // guards buf
	buf []byte
}

const keptLog = 4096

func (l *lastLines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.buf = append(l.buf, p...)
	if extra := len(l.buf) - keptLog; extra > 0 {
		l.buf = append(l.buf[:0], l.buf[extra:]...)
	}
	return len(p), nil
}

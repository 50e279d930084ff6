package contenders

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"parley/bench/measure"
)

// hostVariable holds the hostSpec of a process that is to be a host.
const hostVariable = "PARLEY_BENCH_HOST"

// hostSpec is what a host process connects to and runs.
type hostSpec struct {
	URL, Name string
	Guests    string // the folder with the built plugin and its compile cache
}

// hostCommand is a request to a host process, which answers each with a hostStatus.
type hostCommand string

const (
	commandStart  hostCommand = "start"
	commandHalt   hostCommand = "halt"
	commandStatus hostCommand = "status"
)

type hostStatus struct {
	Committed int
	CPU       time.Duration
	Error     string
}

// hostProcess is a host of the queues of [ScaleOut] in a process of its own. Hosts in one process would share Go's scheduler and
// the queue in which instances wait to start, so a host that is ahead would starve the others.
type hostProcess struct {
	cmd     *exec.Cmd
	stdin   io.Closer
	ask     *json.Encoder
	answers *json.Decoder
}

// startHostProcess runs this executable as a host, and returns when that is connected and has loaded its plugin.
func startHostProcess(ctx context.Context, guests *Guests, url, name string) (*hostProcess, error) {
	runner, err := guests.load(ctx, guestNoop)
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	spec, specErr := json.Marshal(hostSpec{URL: url, Name: name, Guests: guests.folder})
	if err := errors.Join(err, specErr, runner.Close(ctx)); err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, self)
	cmd.Env, cmd.Stderr = append(os.Environ(), hostVariable+"="+string(spec)), os.Stderr
	stdin, err := cmd.StdinPipe()
	stdout, outErr := cmd.StdoutPipe()
	if err := errors.Join(err, outErr); err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	h := &hostProcess{cmd: cmd, stdin: stdin, ask: json.NewEncoder(stdin), answers: json.NewDecoder(stdout)}
	if _, err := h.do(commandStatus); err != nil {
		return nil, errors.Join(err, h.Close())
	}
	return h, nil
}

func (h *hostProcess) do(command hostCommand) (status hostStatus, err error) {
	if err = h.ask.Encode(command); err == nil {
		err = h.answers.Decode(&status)
	}
	if err == nil && status.Error != "" {
		err = errors.New(status.Error)
	}
	if err != nil {
		return status, fmt.Errorf("host process: %s: %w", command, err)
	}
	return status, nil
}

func (h *hostProcess) start() error {
	_, err := h.do(commandStart)
	return err
}

func (h *hostProcess) halt() error {
	_, err := h.do(commandHalt)
	return err
}

func (h *hostProcess) settled() (int, error) {
	status, err := h.do(commandStatus)
	return status.Committed, err
}

// Close ends the process, which exits at the end of its input.
func (h *hostProcess) Close() error { return errors.Join(h.stdin.Close(), h.cmd.Wait()) }

// ExitIfHost makes this process a host and then exits, if a workload started it for that. Call it first in main and in TestMain.
func ExitIfHost() {
	measure.ExitIfRelay()
	spec, ok := os.LookupEnv(hostVariable)
	if !ok {
		return
	}
	if err := serveHost(context.Background(), spec); err != nil {
		fmt.Fprintln(os.Stderr, "host process:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

func serveHost(ctx context.Context, encoded string) (err error) {
	var spec hostSpec
	if err := json.Unmarshal([]byte(encoded), &spec); err != nil {
		return err
	}
	wasm, err := os.ReadFile(filepath.Join(spec.Guests, guestNoop+".wasm"))
	if err != nil {
		return err
	}
	p, err := openClusterHost(ctx, &Guests{folder: spec.Guests, built: map[string][]byte{guestNoop: wasm}}, spec.URL, spec.Name)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.Close()) }()
	commands, answers := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for commands.More() {
		var command hostCommand
		if err := commands.Decode(&command); err != nil {
			return err
		}
		if err := answers.Encode(p.obey(command)); err != nil {
			return err
		}
	}
	return nil
}

func (p *parley) obey(command hostCommand) (status hostStatus) {
	var err, countErr, cpuErr error
	switch command {
	case commandStart:
		err = p.start()
	case commandHalt:
		err = p.halt()
	}
	if p.host != nil {
		status.Committed, countErr = p.settled()
	}
	status.CPU, cpuErr = measure.ProcessCPU()
	if err := errors.Join(err, countErr, cpuErr); err != nil {
		status.Error = err.Error()
	}
	return status
}

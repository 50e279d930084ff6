package contenders

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"parley/bench/measure"
)

// natsServer is a private nats-server with JetStream and default settings, on the loopback interface.
type natsServer struct {
	url, folder string
	process     *exec.Cmd
}

// natsBinary prefers the server on PATH. Debian installs its own outside a user's PATH.
func natsBinary() (string, error) {
	for _, name := range []string{"nats-server", "/usr/sbin/nats-server"} {
		if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("%w: nats-server is not installed", measure.ErrNotRun)
}

// natsVersion is such as "v2.9.10", or "" when there is no server.
var natsVersion = sync.OnceValue(func() string {
	binary, err := natsBinary()
	if err != nil {
		return ""
	}
	output, _ := exec.Command(binary, "--version").Output()
	return strings.TrimSpace(strings.TrimPrefix(string(output), "nats-server:"))
})

func startNATS(ctx context.Context) (*natsServer, error) {
	binary, err := natsBinary()
	if err != nil {
		return nil, err
	}
	folder, err := os.MkdirTemp("", "parley-nats-")
	if err != nil {
		return nil, err
	}
	s := &natsServer{folder: folder}
	s.process = exec.Command(binary, "--addr", "127.0.0.1", "--port", "-1", "--ports_file_dir", folder, "--jetstream", "--store_dir", folder)
	if err := s.process.Start(); err != nil {
		return nil, errors.Join(err, os.RemoveAll(folder))
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if err := measure.Until(ctx, 10*time.Millisecond, s.readPort); err != nil {
		return nil, errors.Join(fmt.Errorf("start nats-server: %w", err), s.stop())
	}
	return s, nil
}

// readPort fails until the server has written which port it chose.
func (s *natsServer) readPort() error {
	files, _ := filepath.Glob(filepath.Join(s.folder, "*.ports"))
	if len(files) == 0 {
		return errors.New("it has written no ports file")
	}
	content, err := os.ReadFile(files[0])
	if err != nil {
		return err
	}
	var ports struct {
		NATS []string `json:"nats"`
	}
	if err := json.Unmarshal(content, &ports); err != nil || len(ports.NATS) == 0 {
		return fmt.Errorf("its ports file is incomplete: %q", content)
	}
	s.url = ports.NATS[0]
	return nil
}

// ServerCPU implements measure.Backend.
func (s *natsServer) ServerCPU(context.Context) ([]time.Duration, error) {
	used, err := processCPU(s.process.Process.Pid)
	return []time.Duration{used}, err
}

// Sync implements measure.Backend.
func (s *natsServer) Sync() error { return measure.SyncFolder(s.folder) }

func (s *natsServer) stop() error {
	_ = s.process.Process.Kill()
	_ = s.process.Wait()
	return os.RemoveAll(s.folder)
}

package contenders

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"parley/bench/measure"
)

// natsServer is a private nats-server with JetStream and default settings, on the loopback interface.
type natsServer struct {
	url, folder string
	process     *exec.Cmd
}

// NATS is one nats-server binary. Its zero value stands for a server that is not installed.
type NATS struct{ binary, version string }

// FindNATS asks each binary (a path, or a name on PATH) for its version. Without any, it returns the installed server.
func FindNATS(binaries ...string) ([]NATS, error) {
	if len(binaries) == 0 {
		// Debian installs its server outside a user's PATH.
		for _, name := range []string{"nats-server", "/usr/sbin/nats-server"} {
			if _, err := exec.LookPath(name); err == nil {
				return FindNATS(name)
			}
		}
		return []NATS{{}}, nil
	}
	var servers []NATS
	for _, binary := range binaries {
		output, err := exec.Command(binary, "--version").Output()
		if err != nil {
			return nil, fmt.Errorf("run %q --version: %w", binary, err)
		}
		version, ok := strings.CutPrefix(strings.TrimSpace(string(output)), "nats-server: v")
		if !ok {
			return nil, fmt.Errorf("%s is not a nats-server: its version is %.80q", binary, output)
		}
		if slices.ContainsFunc(servers, func(s NATS) bool { return s.version == version }) {
			return nil, fmt.Errorf("two servers have version %s; list each version once", version)
		}
		servers = append(servers, NATS{binary, version})
	}
	return servers, nil
}

// Label appends the server's version to the name of a JetStream workload, as in jetstream:2.9.10. Other names are unchanged.
func (n NATS) Label(workload string) string {
	if n.version == "" || !strings.HasPrefix(workload, JetStream) {
		return workload
	}
	return workload + ":" + n.version
}

func (n NATS) start(ctx context.Context) (*natsServer, error) {
	if n.binary == "" {
		return nil, fmt.Errorf("%w: nats-server is not installed", measure.ErrNotRun)
	}
	folder, err := os.MkdirTemp("", "parley-nats-")
	if err != nil {
		return nil, err
	}
	s := &natsServer{folder: folder}
	s.process = exec.Command(n.binary, "--addr", "127.0.0.1", "--port", "-1", "--ports_file_dir", folder, "--jetstream", "--store_dir", folder)
	if err := s.process.Start(); err != nil {
		return nil, errors.Join(err, os.RemoveAll(folder))
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if err := measure.Until(ctx, 10*time.Millisecond, s.readPort); err != nil {
		return nil, errors.Join(fmt.Errorf("start nats-server: %w", err), s.stop())
	}
	addr, err := measure.Distant(ctx, strings.TrimPrefix(s.url, "nats://"))
	if err != nil {
		return nil, errors.Join(err, s.stop())
	}
	s.url = "nats://" + addr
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

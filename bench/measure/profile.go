package measure

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime/pprof"
)

// profile watches the timed part of a workload: a CPU profile of this process,
// and what the servers' commands cost.
type profile struct {
	servers []*Server
	prefix  string
	cpu     *os.File
}

// startProfile does nothing without a folder.
func startProfile(ctx context.Context, servers []*Server, folder, workload string) (*profile, error) {
	if folder == "" {
		return nil, nil
	}
	p := &profile{servers: servers, prefix: filepath.Join(folder, workload)}
	for _, server := range servers {
		if err := server.client.ConfigResetStat(ctx).Err(); err != nil {
			return nil, err
		}
	}
	if err := os.MkdirAll(folder, 0o750); err != nil {
		return nil, err
	}
	file, err := os.Create(p.prefix + ".pprof")
	if err != nil {
		return nil, err
	}
	p.cpu = file
	return p, pprof.StartCPUProfile(file)
}

// end writes both files. The command statistics have one section per server.
func (p *profile) end(ctx context.Context) error {
	if p == nil {
		return nil
	}
	pprof.StopCPUProfile()
	var commands []byte
	for _, server := range p.servers {
		section, err := server.client.Info(ctx, "commandstats").Result()
		if err != nil {
			return errors.Join(err, p.cpu.Close())
		}
		commands = append(commands, section...)
	}
	return errors.Join(os.WriteFile(p.prefix+".commands", commands, 0o600), p.cpu.Close())
}

package redisbroker

import (
	"context"

	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/recovery"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
)

type (
	// Credentials are a client's authentication and TLS trust settings, in addition to the URL.
	Credentials = server.Credentials
	// ServerInfo is the result of Inspect: a server's version, memory, persistence, clock and latency.
	ServerInfo = server.Info
	// NodeInfo describes one master of a Cluster.
	NodeInfo = server.NodeInfo
	// Rights are ACL permissions that a Redis user needs or lacks: commands, keys and channels. Line returns the command that grants them.
	Rights = server.Rights
)

// Forms returns the supported forms of Options.URL, each as a description and its syntax. A scheme that begins with rediss instead of redis uses TLS.
func Forms() [][2]string { return server.Forms }

// Inspect examines the server at opt.URL, and leaves it as it was. Unlike Open it accepts a server that Open would
// reject, so that it can say what is wrong with it. Errors: broker.ErrUnreachable, broker.ErrInvalid for the URL.
func Inspect(ctx context.Context, opt Options) (ServerInfo, error) {
	return server.Inspect(ctx, serverOptions(opt), record.Namespace(opt.Namespace))
}

// LeastRights returns the minimal ACL permissions that the user of opt.URL needs for opt.Namespace. Errors: broker.ErrInvalid,
// broker.ErrName.
func LeastRights(opt Options) (Rights, error) {
	return server.LeastRights(serverOptions(opt), record.Namespace(opt.Namespace))
}

// Wishes returns the ACL names of optional commands that let parley doctor report more.
func Wishes() []string { return server.Wishes() }

// NamespaceInfo is the result of InspectNamespace.
type NamespaceInfo struct {
	Holds    []recovery.Hold // the databases that queues would wait for after a restart
	Hosts    []model.HostReport
	Settings map[string]string // see Broker.HostSettings

	TemplatePlugins []model.Deployment
	Modules         []model.ModuleReference
	IdleDialogs     IdleDialogs
}

// InspectNamespace reads what package admin diagnoses.
func InspectNamespace(ctx context.Context, opt Options) (info NamespaceInfo, err error) {
	b, err := Open(ctx, opt)
	if err != nil {
		return info, err
	}
	defer func() { _ = b.Close() }()
	if info.Holds, err = b.fences.Holds(ctx); err != nil {
		return info, err
	}
	if info.Hosts, err = b.ListHosts(ctx); err != nil {
		return info, err
	}
	if info.TemplatePlugins, err = b.TemplatePlugins().All(ctx); err != nil {
		return info, err
	}
	if info.Modules, err = b.ModuleReferences(ctx); err != nil {
		return info, err
	}
	if info.IdleDialogs, err = b.idleDialogs(ctx); err != nil {
		return info, err
	}
	info.Settings, err = b.HostSettings(ctx)
	return info, err
}

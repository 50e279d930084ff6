package tracing

import (
	"cmp"

	"go.opentelemetry.io/otel/log"
	"go.opentelemetry.io/otel/sdk/resource"

	"parley/broker"
)

// service is the identity of a plugin that has its own service.name.
type service struct {
	res    *resource.Resource
	logger log.Logger // nil unless Parley exports log records itself
}

// NameServices gives the plugins of these queues, or of these results of Options.GroupOf, their own service.name, in spans and log records. It replaces the names of an earlier call.
func (t *Pipeline) NameServices(byQueue map[string]string) {
	if t.res == nil {
		return
	}
	if len(byQueue) > 0 && (t.opt.TracerProvider != nil || t.opt.LoggerProvider != nil) {
		t.opt.Log.Warn("the service_name of plugins has no effect on the program's own TracerProvider or LoggerProvider, whose resource names the service")
	}
	services := make(map[string]service, len(byQueue))
	for queue, name := range byQueue {
		s := service{res: resource.NewWithAttributes(t.res.SchemaURL(), append(t.res.Attributes(), attr.ServiceName.String(clean(name)))...)}
		if t.logs != nil && t.logs.exporters != nil {
			s.logger = t.logs.newLogger(s.res)
		}
		services[broker.ParsePath(queue).String()] = s
	}
	t.services.Store(&services)
}

// serviceOf returns the service of the plugin on queue. Its fields are nil if that has no name of its own.
func (t *Pipeline) serviceOf(queue string) service {
	services := t.services.Load()
	if services == nil || len(*services) == 0 {
		return service{}
	}
	if t.opt.GroupOf != nil {
		queue = cmp.Or(t.opt.GroupOf(queue), queue)
	}
	return (*services)[queue]
}

// resource returns the resource of the attempt's spans, or nil for the host's.
func (at *attempt) resource() *resource.Resource {
	if at.external {
		return nil
	}
	return at.t.serviceOf(at.queue).res
}

package server

import (
	"cmp"

	"parley/broker"
	"parley/host"
	"parley/internal/config"
	"parley/internal/plugin/placement"
)

// place tells the placement what the host runs with f.
func (s *Server) place(f *config.File) {
	var queues []string
	for i := range f.Plugins {
		queues = append(queues, broker.ParsePath(f.Plugins[i].Queue).String())
	}
	for i := range s.opt.Handlers {
		queues = append(queues, broker.ParsePath(s.opt.Handlers[i].Queue).String())
	}
	var templates []placement.Template
	for i := range f.PluginTemplates {
		t := &f.PluginTemplates[i]
		templates = append(templates, placement.Template{Name: t.Name, MaxReadersOf: func(plugin string) int {
			planned, _ := t.OnPlan(s.broker.TemplatePlugins().PlanOf(plugin))
			return *cmp.Or(planned.MaxReaders, new(host.DefaultMaxReaders))
		}})
	}
	s.placement.Serve(queues, templates)
}

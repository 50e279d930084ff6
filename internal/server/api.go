package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"syscall"
	"time"

	"parley/admin"
	"parley/broker"
	"parley/internal/config"
	"parley/internal/hidden/inadmin"
	"parley/internal/plugin/deploy"
	"parley/internal/server/httpapi"
)

const noWebhooks = "this host serves no webhooks, because host.api.listen is not set"

// recordStopTimeout bounds how long an unreachable Redis delays the API's shutdown.
const recordStopTimeout = 2 * time.Second

// listenAPI takes host.api.listen, if set, before anything is applied. Connections wait until Run, unless a migration has to wait.
func (s *Server) listenAPI(context.Context) (err error) {
	f := s.opt.Config
	a := &f.Host.API
	if a.Listen == "" {
		if len(f.Webhooks) > 0 || slices.ContainsFunc(f.PluginTemplates, func(t config.PluginTemplate) bool { return len(t.Webhooks) > 0 }) {
			s.log.Warn(noWebhooks)
		}
		return nil
	}
	var cert, key string
	if a.TLSCert != "" {
		cert, key = f.Path(a.TLSCert), f.Path(a.TLSKey)
	}
	s.api, err = httpapi.Listen(a.Listen, cert, key)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("api %s: address already in use: stop the other program, or change the port in host.api.listen", a.Listen)
	case err != nil:
		return f.Refuse(err, "host", "api")
	}
	s.onClose(func(ctx context.Context) { _ = s.api.Shutdown(ctx) }) // for a server that never ran
	return nil
}

// newAPI makes the handler that Run serves.
func (s *Server) newAPI(ctx context.Context) error {
	if s.api == nil {
		return nil
	}
	webhooks, err := s.webhooks(ctx, s.opt.Config)
	if err != nil {
		return err
	}
	a := &s.opt.Config.Host.API
	opt := httpapi.Options{
		Admin: admin.New(s.client), Webhooks: webhooks, Observer: s.telemetry, Logger: s.log, IdempotencyWindow: time.Duration(stated(a.IdempotencyWindow)),
		LogStorage: s.logStorage(), PluginWebhook: s.findPluginWebhook,
		Limits: httpapi.Limits{MaxBody: int64(stated(a.MaxBody)), MaxRequests: stated(a.MaxRequests), MaxStreams: stated(a.MaxStreams)},
	}
	inadmin.Of(opt.Admin).UseDatabases(s.databases...)
	inadmin.Of(opt.Admin).UseTestLoader(s.newTestRuns().load)
	if err := s.mountConsole(&opt); err != nil {
		return err
	}
	handler, err := httpapi.New(opt)
	if err != nil {
		return s.opt.Config.Refuse(err, "webhooks")
	}
	s.apiHandler = handler
	s.tasks = append(s.tasks, func(ctx context.Context) { s.serveAPI(ctx, handler) })
	return nil
}

// serveAPI serves until ctx ends, and then gives the requests under way as long as the handlers get.
func (s *Server) serveAPI(ctx context.Context, handler *httpapi.Handler) {
	s.api.Serve(handler)
	<-ctx.Done()
	drain, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.drain())
	defer cancel()
	if err := s.api.Shutdown(drain); err != nil {
		s.log.Warn("API requests outlasted the drain timeout, and were cut off", slog.Any("error", err))
	}
	closing, cancelClosing := context.WithTimeout(context.WithoutCancel(ctx), recordStopTimeout)
	defer cancelClosing()
	if err := s.broker.RecordAPIStop(closing); err != nil {
		s.log.Warn("failed to record the shutdown; workers' locks that expire during it will count as attempts", slog.Any("error", err))
	}
}

// webhooks reads the secrets of the config file's webhooks, and checks their queues.
func (s *Server) webhooks(ctx context.Context, f *config.File) ([]httpapi.Webhook, error) {
	all := make([]httpapi.Webhook, len(f.Webhooks))
	targets := append(f.QueueNames(), topicNames(f)...)
	for i, w := range f.Webhooks {
		hasHandler := slices.ContainsFunc(s.opt.Handlers, func(h Handler) bool { return h.Queue == w.Queue }) // then it will be created
		err := s.requireQueue(ctx, f, w.Queue, targets, "webhooks", i, "queue")
		_, isOfTemplate := s.broker.TemplatePlugins().TemplateFor(w.Queue) // then a token can delete it
		isOfTemplate = isOfTemplate || slices.ContainsFunc(f.PluginTemplates, func(t config.PluginTemplate) bool { return broker.PluginTemplate{Name: t.Name}.Matches(w.Queue) })
		if isOfTemplate && err != nil {
			s.log.Warn("a webhook is unavailable until its plugin is deployed", slog.String("webhook", w.Name), slog.String("plugin", w.Queue))
		} else if err != nil && !hasHandler {
			return nil, err
		}
		all[i] = webhookOf(&w)
		all[i].MayLackQueue = isOfTemplate
		if all[i].Signing.Secrets, err = s.readWebhookSecrets(f, i); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// webhookOf returns w without its secrets.
func webhookOf(w *config.Webhook) httpapi.Webhook {
	hook := httpapi.Webhook{Name: w.Name, Queue: w.Queue, Deduplicate: w.Deduplicate, KeepHeaders: w.KeepHeaders, Status: stated(w.Status), Signing: httpapi.Signing{
		Provider: w.Provider, Tolerance: time.Duration(stated(w.Tolerance)),
		SignatureHeader: w.SignatureHeader, Algorithm: w.Algorithm, IDHeader: w.IDHeader, EventHeader: w.EventHeader,
	}}
	hook.Events, hook.EventField = w.OnlyEvents(), w.EventField
	hook.Type, hook.TypeFromEvent = w.Type, bool(w.TypeFromEvent)
	if w.Signal != nil {
		hook.Signal = &httpapi.WebhookSignal{Name: w.Signal.Name, Job: w.Signal.Job, Wait: time.Duration(stated(w.Signal.Wait))}
	}
	return hook
}

// readSecret also adds the secret to the redactor.
func (s *Server) readSecret(f *config.File, source config.Secret) (string, error) {
	secret, err := deploy.ReadSecret(f, source, s.opt.Getenv)
	if err == nil {
		s.opt.Redactor.Add(secret)
	}
	return secret, err
}

func (s *Server) readWebhookSecrets(f *config.File, i int) (secrets []string, err error) {
	w := &f.Webhooks[i]
	for _, source := range []*config.Secret{w.Secret, w.PreviousSecret} {
		if source == nil {
			continue
		}
		secret, err := s.readSecret(f, *source)
		if err != nil {
			return nil, f.Refuse(fmt.Errorf("the secret of webhook %s %w", w.Name, err), "webhooks", i, "secret")
		}
		secrets = append(secrets, secret)
	}
	return secrets, nil
}

// reloadWebhookSecrets leaves a webhook its current secrets if a new one is unreadable or invalid.
func (s *Server) reloadWebhookSecrets(f *config.File) (failed error) {
	if s.apiHandler == nil {
		return nil
	}
	for i, w := range f.Webhooks {
		secrets, err := s.readWebhookSecrets(f, i)
		if err == nil {
			err = s.apiHandler.SetWebhookSecrets(w.Name, secrets)
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

// APIURL returns the base URL of the HTTP API, or "" if it is off.
func (s *Server) APIURL() string {
	if s.api == nil {
		return ""
	}
	return s.api.URL()
}

// SignWebhook is httpapi.Handler.SignWebhook.
func (s *Server) SignWebhook(name, id, event string, body []byte) (http.Header, error) {
	if s.apiHandler == nil {
		return nil, errors.New(noWebhooks)
	}
	return s.apiHandler.SignWebhook(name, id, event, body)
}

// stated returns the value of an optional config key, or zero.
func stated[T any](v *T) (zero T) {
	if v == nil {
		return zero
	}
	return *v
}

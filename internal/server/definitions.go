package server

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/config"
	"parley/internal/config/hostsettings"
	"parley/internal/model"
	"parley/internal/text/english"
	"parley/internal/text/near"
)

// checkQueues rejects a plugin or handler whose queue neither exists nor will be created.
func (s *Server) checkQueues(ctx context.Context) error {
	f := s.opt.Config
	if err := s.checkPluginQueues(ctx, f); err != nil {
		return err
	}
	for _, h := range s.opt.Handlers {
		if name := broker.ParsePath(h.Queue).Entity; slices.Contains(topicNames(f), name) {
			return invalid("%q is a topic: put the handler on one of its subscriptions, such as %s", name, broker.FormatSubscriptionPath(name, "NAME"))
		}
		queue, missing, err := s.isMissing(ctx, f, h.Queue)
		if missing {
			err = s.planQueue(queue, h.Queue)
		}
		if err != nil {
			return err
		}
		if err := s.checkBatch(ctx, f, h.Queue, h.Top, h.BatchWait); err != nil {
			return invalid("the handler of queue %q: %v", h.Queue, err)
		}
	}
	return nil
}

func (s *Server) checkPluginQueues(ctx context.Context, f *config.File) error {
	if err := s.checkTakenNames(ctx, f); err != nil {
		return err
	}
	for i, p := range f.Plugins {
		if err := s.requireQueue(ctx, f, p.Queue, f.QueueNames(), "plugins", i, "queue"); err != nil {
			return err
		}
		if err := s.checkBatch(ctx, f, p.Queue, *cmp.Or(p.Top, new(0)), (*time.Duration)(p.BatchWait)); err != nil {
			return f.Refuse(err, "plugins", i, "batch_wait")
		}
	}
	return nil
}

// checkBatch also covers a queue that only Redis defines.
func (s *Server) checkBatch(ctx context.Context, f *config.File, path string, top int, wait *time.Duration) error {
	if wait == nil {
		return nil
	}
	stored, _ := s.broker.QueueSettings(ctx, broker.ParsePath(path).Entity) // it may be yet to be created; a reader checks again
	return f.CheckBatch(path, top, wait, &stored)
}

// requireQueue rejects the key of the config file that names path, if its queue neither exists nor will be created. The error
// suggests one of candidates.
func (s *Server) requireQueue(ctx context.Context, f *config.File, path string, candidates []string, key ...any) error {
	queue, missing, err := s.isMissing(ctx, f, path)
	if !missing {
		return err
	}
	hint := near.Hint(queue, candidates, "define it in the file")
	return f.Refuse(fmt.Errorf("queue %q is neither in this file nor in namespace %s; %s", queue, s.broker.Namespace(), hint), key...)
}

// isMissing returns the entity of a path, and whether it is undefined even after the config file is applied.
func (s *Server) isMissing(ctx context.Context, f *config.File, path string) (entity string, missing bool, err error) {
	entity = broker.ParsePath(path).Entity
	if !s.opt.NoApply && (slices.Contains(f.QueueNames(), entity) || slices.Contains(topicNames(f), entity)) {
		return entity, false, nil
	}
	queues, err := s.broker.QueueNames(ctx)
	return entity, err == nil && !slices.Contains(queues, entity), err
}

// topicNames returns the topics of the config file, which its QueueNames leaves out.
func topicNames(f *config.File) (names []string) {
	for _, t := range f.Topics {
		names = append(names, t.Name)
	}
	return names
}

// planQueue has apply create the missing queue of a native handler. A dead-letter handler creates none, but may rely on another handler's.
func (s *Server) planQueue(queue, path string) error {
	_, _, isSubscription := broker.SplitSubscription(queue)
	if s.opt.NoApply || isSubscription || !slices.ContainsFunc(s.opt.Handlers, func(h Handler) bool { return h.Queue == queue }) {
		return broker.ErrUnknownEntity.With("%q has a handler but is not defined in namespace %s: define %q in a config file and apply it", path, s.broker.Namespace(), queue)
	}
	if path != queue {
		return nil
	}
	hasService := slices.ContainsFunc(s.opt.Config.Services, func(service config.Service) bool { return service.Queue == queue })
	s.newQueues = append(s.newQueues, broker.DefaultQueue(queue, hasService))
	return model.CheckQueueName(queue)
}

func (s *Server) apply(ctx context.Context) error {
	if s.opt.NoApply {
		return nil
	}
	if err := s.createQueues(ctx); err != nil || !s.hasConfig {
		return err
	}
	return s.applyFile(ctx, s.opt.Config, &configDiff{})
}

// applyFile applies f and logs what that changed, because other hosts may run with other settings. It keeps what a higher revision or a newer copy of
// the file has set, so that a host with an old file can restart in the middle of a rollout. Only a reload that changes definitions goes back.
func (s *Server) applyFile(ctx context.Context, f *config.File, diff *configDiff) error {
	defs, err := f.Resolve(ctx, s.broker)
	if err != nil {
		return err
	}
	for _, text := range f.Warnings() {
		s.log.Warn(text)
	}
	stored, err := s.broker.HostSettings(ctx)
	if err != nil {
		return err
	}
	for _, host := range hostsettings.Decode(stored) {
		defs.Origin.Running = append(defs.Origin.Running, host.Definitions)
	}
	defs.Origin.Yield, defs.Origin.Replaces, defs.Origin.IsStart = true, diff.replaces, !diff.definitions
	changes, err := s.broker.Apply(ctx, defs, false)
	if err != nil {
		return err
	}
	s.settings.mu.Lock()
	s.settings.definitions = defs.Origin.Digest
	s.settings.mu.Unlock()
	created := 0
	for _, ch := range changes {
		r := broker.Ref{Kind: broker.EntityKind(ch.Kind), Name: ch.Name}.String()
		switch ch.Action {
		case model.ActionCreate:
			created++
		case model.ActionAlter:
			s.log.Warn("the config file updated "+r, slog.String("change", ch.Detail))
		case model.ActionKeep:
			s.log.Warn("the config file did not update "+r, slog.String("reason", ch.Detail))
		}
	}
	if created > 0 {
		s.log.Info("the config file created " + english.Plural(created, "definition"))
	}
	return nil
}

// createQueues applies the queues of native handlers separately from the config file, so that pruning the file does not delete them.
func (s *Server) createQueues(ctx context.Context) error {
	if len(s.newQueues) == 0 {
		return nil
	}
	if _, err := s.broker.Apply(ctx, broker.Definitions{Queues: s.newQueues}, false); err != nil {
		return err
	}
	for i := range s.newQueues {
		s.log.Info("created a handler's queue with default settings", slog.String("queue", s.newQueues[i].Name))
	}
	return nil
}

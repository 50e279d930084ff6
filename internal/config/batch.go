package config

import (
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// CheckBatch is model.CheckBatch for a handler that may have no batch_wait. stored are the settings of its queue unless f defines that, or nil.
func (f *File) CheckBatch(path string, top int, wait *time.Duration, stored *broker.QueueSettings) error {
	if wait == nil {
		return nil
	}
	var all []broker.QueueSettings
	for i := range f.Queues {
		all = append(all, f.Queues[i].settings(false))
	}
	for i := range f.Topics {
		all = append(all, f.Topics[i].settings()...)
	}
	name := broker.ParsePath(path).Entity
	if i := slices.IndexFunc(all, func(q broker.QueueSettings) bool { return q.Name == name }); i >= 0 {
		stored = &all[i]
	}
	return model.CheckBatch(path, top, *wait, stored)
}

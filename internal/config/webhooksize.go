package config

import (
	"cmp"

	"parley/internal/model"
)

// defaultMaxBody is that of package httpapi, whose tests compare the two.
const defaultMaxBody = 4 << 20

// deliverySizes returns the size of the largest delivery, by each queue, topic or template that a webhook feeds.
func (f *File) deliverySizes() map[string]int {
	if f.remoteDeliverySizes != nil {
		return f.remoteDeliverySizes
	}
	sizes, size := map[string]int{}, int(cmp.Or(orZero(f.Host.API.MaxBody), defaultMaxBody))+model.MaxHeaderSize
	for _, w := range f.Webhooks {
		sizes[w.Queue] = size
	}
	for i := range f.PluginTemplates {
		if t := &f.PluginTemplates[i]; len(t.Webhooks) > 0 {
			sizes[t.Name] = size
		}
	}
	return sizes
}

// statedSizes returns the queues, topics and templates that have a max_message_size, which no webhook changes.
func (f *File) statedSizes() (names []string) {
	add := func(name string, size *Size) {
		if size != nil {
			names = append(names, name)
		}
	}
	for i := range f.Queues {
		add(f.Queues[i].Name, f.Queues[i].MaxMessageSize)
	}
	for i := range f.Topics {
		add(f.Topics[i].Name, f.Topics[i].MaxMessageSize)
	}
	for i := range f.PluginTemplates {
		add(f.PluginTemplates[i].Name, f.PluginTemplates[i].Queue.MaxMessageSize)
	}
	return names
}

package server

import (
	"slices"
	"strings"

	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// Accelerators are commands that keep scripts fast on very long lists. Scripts fall back to others without them, so connecting does not require
// them.
var Accelerators = []string{"lset", "renamenx"}

// BackupNeeds are the further commands of export and import. Connecting does not require them either.
var BackupNeeds = []string{"pttl", "type", "xgroup|createconsumer", "xinfo|consumers"}

// LeastRights returns the minimal ACL permissions that the user of opt.URL needs for a namespace. Errors: broker.ErrInvalid,
// broker.ErrName.
func LeastRights(opt Options, ns record.Namespace) (Rights, error) {
	t, err := parseURL(opt.URL)
	if err != nil {
		return Rights{}, err
	}
	if err := model.CheckNamespace(string(ns)); err != nil {
		return Rights{}, err
	}
	a := access{ns, t.cluster, t.DB}
	r := Rights{User: userOf(t), Keys: []string{keyPattern(ns.Key("")), keyPattern(ns.Queues())}, Channels: []string{a.channels()}}
	for _, n := range a.commands() {
		name, _, _ := strings.Cut(n, " ")
		r.Commands = append(r.Commands, name)
	}
	r.Commands = slices.Concat(r.Commands, Accelerators, BackupNeeds)
	slices.Sort(r.Commands)
	return r, nil
}

// Wishes returns the ACL names of optional commands that let parley doctor report more.
func Wishes() []string { return slices.Clone(wished) }

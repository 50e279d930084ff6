package server

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"

	"parley/internal/model"
)

// Memory asks the server, or each master of a Cluster, how much memory it uses and may use. One that does not report it is omitted.
func (s *Server) Memory(ctx context.Context) ([]model.ServerMemory, error) {
	return s.memoryOfMasters(ctx, func(info map[string]string) int64 { return number(info["used_memory"]) })
}

// CountedMemory is NodeMemory for all masters, by their names in HomeOf.
func (s *Server) CountedMemory(ctx context.Context) (map[string]model.ServerMemory, error) {
	all, err := s.memoryOfMasters(ctx, countedBytes)
	byName := map[string]model.ServerMemory{}
	for _, node := range all {
		if !s.cluster {
			node.Addr = ""
		}
		byName[node.Addr] = node
	}
	return byName, err
}

func countedBytes(info map[string]string) int64 {
	return number(info["used_memory"]) - max(0, number(info["mem_not_counted_for_evict"]))
}

func (s *Server) memoryOfMasters(ctx context.Context, usedBytes func(info map[string]string) int64) ([]model.ServerMemory, error) {
	if s.noInfo.Load() {
		return nil, nil // each denied call would add an entry to the ACL LOG
	}
	var mu sync.Mutex // guards all
	var all []model.ServerMemory
	ask := func(ctx context.Context, c *redis.Client) error {
		text, err := c.Info(ctx, "memory").Result()
		if Infrastructure(err) {
			return err
		}
		m := parseInfo(text)
		limit := s.limitOf(ctx, c, m)
		mu.Lock()
		defer mu.Unlock()
		if used := usedBytes(m); used >= 0 {
			all = append(all, model.ServerMemory{Addr: c.Options().Addr, Used: used, Limit: limit})
		}
		return nil
	}
	err := eachMaster(ctx, s, ask)
	slices.SortFunc(all, func(x, y model.ServerMemory) int { return strings.Compare(x.Addr, y.Addr) })
	return all, s.Fault("ask for the memory", err)
}

// limitOf returns the maxmemory of a node that has answered INFO memory, or 0. If neither the node nor the URL states one, it is the least that the node
// has used while it was full. Running plugins never see that rejection, since their commits are let through.
func (s *Server) limitOf(ctx context.Context, node redis.Cmdable, info map[string]string) int64 {
	reported, used, address := number(info["maxmemory"]), countedBytes(info), ""
	if reported >= 0 || s.statedLimit > 0 || used < 0 {
		return cmp.Or(max(reported, 0), s.statedLimit)
	}
	if master, ok := node.(*redis.Client); ok && s.cluster {
		address = master.Options().Addr
	}
	stored, _ := s.learnedLimits.Load(address)
	learned, _ := stored.(int64)
	switch err := node.Eval(ctx, "#!lua\nreturn 0", nil).Err(); { // a full Redis rejects a script that declares no flags
	case IsFull(err):
		learned = min(cmp.Or(learned, used), used)
	case err == nil && used > learned+learned/10: // the limit has been raised
		learned = 0
	}
	s.learnedLimits.Store(address, learned)
	return learned
}

// IsFull reports whether Redis rejected a call at maxmemory. Such a call has changed nothing.
func IsFull(err error) bool {
	return err != nil && (strings.HasPrefix(err.Error(), "OOM ") || strings.Contains(err.Error(), "used memory > 'maxmemory'"))
}

// NodeMemory returns the memory of the node that has a prefix, without the buffers that Redis does not count towards maxmemory.
// known is false if the node does not report it.
func (s *Server) NodeMemory(ctx context.Context, prefix string) (memory model.ServerMemory, known bool, err error) {
	if s.noInfo.Load() {
		return memory, false, nil
	}
	node, err := s.NodeOf(ctx, prefix+"meta")
	if err != nil {
		return memory, false, s.Fault("ask for the memory", err)
	}
	text, err := node.Info(ctx, "memory").Result()
	if Infrastructure(err) {
		return memory, false, s.Fault("ask for the memory", err)
	}
	m := parseInfo(text)
	used := countedBytes(m)
	return model.ServerMemory{Used: used, Limit: s.limitOf(ctx, node, m)}, used >= 0, nil
}

package guest

import "sync"

// shared has the values that are in use in this process, each with its number of users.
type shared[K comparable, V any] struct {
	mu    sync.Mutex // guards byKey
	byKey map[K]*sharedValue[V]
}

type sharedValue[V any] struct {
	value V
	users int
}

// acquire adds a user to the value of key. The first one creates it.
func (s *shared[K, V]) acquire(key K, create func() V) V {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byKey == nil {
		s.byKey = map[K]*sharedValue[V]{}
	}
	if s.byKey[key] == nil {
		s.byKey[key] = &sharedValue[V]{value: create()}
	}
	s.byKey[key].users++
	return s.byKey[key].value
}

// release removes a user, and reports whether it was the last.
func (s *shared[K, V]) release(key K) (last bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byKey[key].users--
	if last = s.byKey[key].users == 0; last {
		delete(s.byKey, key)
	}
	return last
}

func (s *shared[K, V]) users(key K) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if v := s.byKey[key]; v != nil {
		return v.users
	}
	return 0
}

func (s *shared[K, V]) values() (all []V) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, v := range s.byKey {
		all = append(all, v.value)
	}
	return all
}

package console

import (
	"crypto/rand"
	"crypto/sha256"
	"strings"
	"sync"

	"parley/api"
)

// localLogins are the sessions of the user who started this process. They need no token, because that person has the Redis credentials anyway.
type localLogins struct {
	mu       sync.Mutex
	codes    map[[sha256.Size]byte]api.Principal // unused login links
	sessions map[[sha256.Size]byte]api.Principal
}

// invite returns the code of a new login link.
func (l *localLogins) invite(user api.Principal) string {
	code := strings.ToLower(rand.Text())
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.codes == nil {
		l.codes, l.sessions = map[[sha256.Size]byte]api.Principal{}, map[[sha256.Size]byte]api.Principal{}
	}
	l.codes[sha256.Sum256([]byte(code))] = user
	return code
}

// redeem exchanges the code of a login link for a session.
func (l *localLogins) redeem(code string) (session string, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	key := sha256.Sum256([]byte(code))
	user, ok := l.codes[key]
	if !ok {
		return "", false
	}
	delete(l.codes, key)
	session = rand.Text()
	l.sessions[sha256.Sum256([]byte(session))] = user
	return session, true
}

func (l *localLogins) user(session string) (api.Principal, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	user, ok := l.sessions[sha256.Sum256([]byte(session))]
	return user, ok
}

func (l *localLogins) end(session string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.sessions, sha256.Sum256([]byte(session)))
}

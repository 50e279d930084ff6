package console

import (
	"context"
	"sync"

	"parley/admin"
	"parley/api"
)

// background runs work that outlives its request.
type background struct {
	life    context.Context // ends with stop
	end     context.CancelFunc
	closing sync.Mutex // orders the start of work with stop
	tasks   sync.WaitGroup
}

func newBackground() *background {
	b := &background{}
	// Work may do nothing until it sets a principal.
	b.life, b.end = context.WithCancel(admin.WithPrincipal(context.Background(), api.Principal{}))
	return b
}

// spawn runs work in a goroutine. After stop it still does, with a life that has ended.
func (b *background) spawn(work func()) {
	b.closing.Lock()
	defer b.closing.Unlock()
	if b.life.Err() != nil {
		go work()
		return
	}
	b.tasks.Go(work)
}

func (b *background) stop() {
	b.closing.Lock()
	b.end()
	b.closing.Unlock()
	b.tasks.Wait()
}

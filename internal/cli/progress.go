package cli

import (
	"fmt"
	"sync"
	"time"
)

// progressAfter is how long a command may be silent; from then on it says every
// progressEvery how far it is.
const (
	progressAfter = 2 * time.Second
	progressEvery = time.Second
)

// progress is a line on standard error that says what goes on, when it takes
// long and standard error is a terminal. A nil one says nothing.
type progress struct {
	say  func(line string) // writes the line over the one before
	what string
	all  int // how many there are to do; 0: not known

	mu    sync.Mutex // guards the fields below, and say
	timer *time.Timer
	took  time.Duration
	done  int
	ended bool
}

// progress begins to watch over something that may take long; end must be
// called before anything else is printed.
func (c *console) progress(what string, all int) *progress {
	if !c.commands(c.stderr) {
		return nil
	}
	return newProgress(what, all, func(line string) { _ = writeText(c.stderr, "\r\x1b[K"+line) })
}

// newProgress starts the timer that says the first line.
func newProgress(what string, all int, say func(string)) *progress {
	p := &progress{say: say, what: visible(what), all: all, took: progressAfter}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.timer = time.AfterFunc(progressAfter, p.tick)
	return p
}

// add counts what was done.
func (p *progress) add(n int) {
	if p != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.done += n
	}
}

// tick says how far it is, and sets the timer again.
func (p *progress) tick() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended {
		return
	}
	line := p.what
	if p.all > 0 {
		line += fmt.Sprintf(": %d of %d", p.done, p.all)
	}
	p.say(line + fmt.Sprintf(" (%.0f s)", p.took.Seconds()))
	p.took += progressEvery
	p.timer.Reset(progressEvery)
}

// end takes the line away.
func (p *progress) end() {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.timer.Stop()
	if !p.ended && p.took > progressAfter {
		p.say("")
	}
	p.ended = true
}

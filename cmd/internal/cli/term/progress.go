package term

import (
	"fmt"
	"sync"
	"time"
)

// ProgressAfter is how long a command may be silent; from then on it says every
// progressEvery how far it is.
const (
	ProgressAfter = 2 * time.Second
	ProgressEvery = time.Second
)

// Progress is a line on standard error that says what goes on, when it takes
// long and standard error is a terminal. A nil one says nothing.
type Progress struct {
	say  func(line string) // writes the line over the one before
	what string
	all  int // how many there are to do; 0: not known

	mu    sync.Mutex // guards the fields below, and say
	timer *time.Timer
	took  time.Duration
	done  int
	ended bool
}

// Progress begins to watch over something that may take long; end must be
// called before anything else is printed.
func (c *Console) Progress(what string, all int) *Progress {
	if !c.SupportsEscapes(c.Stderr) {
		return nil
	}
	return NewProgress(what, all, func(line string) { _ = WriteText(c.Stderr, "\r\x1b[K"+line) })
}

// LoggedProgress is Progress for a wait of minutes. Without a terminal it prints every thirtieth line, since a pipeline may end a silent job.
func (c *Console) LoggedProgress(what string) *Progress {
	if c.SupportsEscapes(c.Stderr) || c.Settings.JSON() {
		return c.Progress(what, 0)
	}
	lines := 0
	return NewProgress(what, 0, func(line string) {
		if lines++; lines%30 == 0 && line != "" {
			_ = WriteText(c.Stderr, line+"\n") // it is only advice
		}
	})
}

// NewProgress starts the timer that says the first line.
func NewProgress(what string, all int, say func(string)) *Progress {
	p := &Progress{say: say, what: Visible(what), all: all, took: ProgressAfter}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.timer = time.AfterFunc(ProgressAfter, p.tick)
	return p
}

// Add counts what was done.
func (p *Progress) Add(n int) {
	if p != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.done += n
	}
}

// Describe replaces the text of the line.
func (p *Progress) Describe(what string) {
	if p != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.what = Visible(what)
	}
}

// tick says how far it is, and sets the timer again.
func (p *Progress) tick() {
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
	p.took += ProgressEvery
	p.timer.Reset(ProgressEvery)
}

// End takes the line away.
func (p *Progress) End() {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.timer.Stop()
	if !p.ended && p.took > ProgressAfter {
		p.say("")
	}
	p.ended = true
}

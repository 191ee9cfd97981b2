package space

import (
	"context"
	"sync"
)

// Folders makes the directories of files that arrive side by side, each once: else all of them would ask
// for it, and wait for each other's refusal. It remembers for as long as it lives, and is safe for concurrent use.
type Folders struct {
	fs *FS

	mu   sync.Mutex // guards made
	made map[string]*making
}

type making struct {
	over chan struct{} // closed when the rest is set
	at   string
	err  error
}

// Folders returns one that has made none.
func (f *FS) Folders() *Folders { return &Folders{fs: f, made: map[string]*making{}} }

// Arrive is ArriveFolder. The context of the first who asks for a directory counts for all.
func (d *Folders) Arrive(ctx context.Context, p string) (string, error) {
	p, err := Clean(p)
	if err != nil || p == "/" {
		return p, err
	}
	if tooDeep(p) {
		return "", ErrTooDeep
	}
	d.mu.Lock()
	m, begun := d.made[p]
	if !begun {
		m = &making{over: make(chan struct{})}
		d.made[p] = m
	}
	d.mu.Unlock()
	if !begun {
		m.at, m.err = d.make(ctx, p)
		close(m.over)
	}
	<-m.over
	return m.at, m.err
}

func (d *Folders) make(ctx context.Context, p string) (string, error) {
	dir, name := Split(p)
	dir, err := d.Arrive(ctx, dir)
	if err != nil {
		return "", err
	}
	return d.fs.folderIn(ctx, dir, name)
}

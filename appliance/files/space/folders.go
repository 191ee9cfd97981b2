package space

import (
	"context"
	"sync"
)

// FolderCreator makes the directories of files that arrive side by side, each once: else all of them would ask
// for it, and wait for each other's refusal. It remembers for as long as it lives, and is safe for concurrent use.
type FolderCreator struct {
	fs *FS

	mu    sync.Mutex // guards made
	calls map[string]*mkdirCall
}

type mkdirCall struct {
	done chan struct{} // closed when the rest is set
	path string
	err  error
}

// NewFolderCreator returns one that has made none.
func (f *FS) NewFolderCreator() *FolderCreator {
	return &FolderCreator{fs: f, calls: map[string]*mkdirCall{}}
}

// EnsureFolder is EnsureFolder. The context of the first who asks for a directory counts for all.
func (d *FolderCreator) EnsureFolder(ctx context.Context, p string) (string, error) {
	p, err := Clean(p)
	if err != nil || p == "/" {
		return p, err
	}
	if isTooDeep(p) {
		return "", ErrTooDeep
	}
	d.mu.Lock()
	m, started := d.calls[p]
	if !started {
		m = &mkdirCall{done: make(chan struct{})}
		d.calls[p] = m
	}
	d.mu.Unlock()
	if !started {
		m.path, m.err = d.createWithParents(ctx, p)
		close(m.done)
	}
	<-m.done
	return m.path, m.err
}

func (d *FolderCreator) createWithParents(ctx context.Context, p string) (string, error) {
	dir, name := Split(p)
	dir, err := d.EnsureFolder(ctx, dir)
	if err != nil {
		return "", err
	}
	return d.fs.ensureSubfolder(ctx, dir, name)
}

package store

import (
	"context"
	"slices"
	"sync"
	"time"

	"redhen/appliance/feature/backups/format"
)

// unreadablePinRetention is how long a pinned snapshot stays although its header cannot be read.
const unreadablePinRetention = 366 * day

// pin is the state of a snapshot that [Dir.Pin] changes.
type pin struct {
	IsPinned bool `json:",omitempty"`
	// UnreadableUntil is the clock at which the pin ends, unless the header can be read again. It is zero
	// while the header is readable.
	UnreadableUntil time.Duration `json:",omitempty"`
}

// missedHeaders is a set of the paths of header files that a listing could not read. The caller of
// [Dir.Pin] takes its digests from such listings, so it cannot name these headers.
type missedHeaders struct {
	mu    sync.Mutex
	paths map[string]bool
}

func (m *missedHeaders) add(path string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.paths == nil {
		m.paths = map[string]bool{}
	}
	m.paths[path] = true
}

// take returns the set, and empties it.
func (m *missedHeaders) take() (paths map[string]bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	paths, m.paths = m.paths, nil
	return paths
}

// Pin implements [format.Pinner]. A read error may pass, so it must not end a pin. A header that cannot be
// read stays pinned for a year. One that a listing has missed since the last call, and that can be read
// now, is pinned until the next call.
func (d *Dir) Pin(ctx context.Context, digests []format.Name) error {
	missed := d.missed.take()
	if len(digests) == 0 && len(missed) == 0 && !d.Usage().HasPins {
		return nil // loading the index would cost an ordinary run a second scan
	}
	return d.exclusively(ctx, false, func() error {
		x := d.index
		hasChanged := false
		update := func(p *pin, isMissed bool, read func() ([]byte, error)) {
			if len(digests) == 0 && !isMissed && !p.IsPinned {
				return
			}
			header, err := read()
			next := p.afterReadError(x.Clock)
			if err == nil {
				next = pin{IsPinned: isMissed || slices.Contains(digests, format.HeaderDigest(header))}
			}
			hasChanged = hasChanged || next != *p
			*p = next
		}
		for i, s := range x.Snapshots {
			update(&x.Snapshots[i].pin, missed[d.headerPath(s.Number)], func() ([]byte, error) { return d.readHeader(s.Number) })
		}
		for i, s := range x.Incomplete {
			path := d.incompletePath(s.Number)
			update(&x.Incomplete[i].pin, missed[path], func() ([]byte, error) { return d.readFile(path, format.MaxHeaderSize) })
		}
		if !hasChanged {
			return nil
		}
		d.recount()
		return ignoreFull(d.saveIndex()) // the next commit saves it too
	})
}

// afterReadError returns the state of a snapshot whose header cannot be read.
func (p pin) afterReadError(clock time.Duration) pin {
	switch {
	case p.IsPinned && p.UnreadableUntil == 0:
		return pin{IsPinned: true, UnreadableUntil: clock + unreadablePinRetention}
	case p.IsPinned && clock < p.UnreadableUntil:
		return p
	}
	return pin{}
}

package sharelink

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"sync"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// End ends a link for good. Everywhere is false when too few houses are in reach: then it is ended at this
// box, also over a restart, and at the others as soon as they are. One that has ended already is no fault.
func (l *Links) End(ctx context.Context, who ident.AccountID, hash Hash) (everywhere bool, err error) {
	k, err := l.Get(who, hash)
	if errors.Is(err, ErrEnded) {
		return true, nil
	} else if err != nil {
		return false, err
	}
	return l.end(ctx, k)
}

func (l *Links) end(ctx context.Context, k Link) (everywhere bool, err error) {
	drop := circlestate.DropLink{Space: k.Space, Hash: k.Hash}
	if l.decide(ctx, circlestate.Command{DropLink: &drop}) == nil {
		return true, heardEverywhere(ctx)
	}
	return false, l.ends.add(drop)
}

// tellEnds reports whether the circle knows of all that were ended here.
func (l *Links) tellEnds(ctx context.Context) bool {
	for _, drop := range l.ends.all() {
		try, end := context.WithTimeout(ctx, 3*time.Second)
		err := l.decide(try, circlestate.Command{DropLink: &drop})
		end()
		if err == nil || errors.Is(err, space.ErrNotFound) { // its space is gone
			err = l.ends.remove(drop)
		}
		if err != nil {
			return false
		}
	}
	return true
}

// The file has, for each, the space (8 bytes, big-endian) and the hash.
const (
	endSize = 8 + len(Hash{})
	maxEnds = 1 << 14
)

// ends are the links that were ended at this box while the circle could not decide.
type ends struct {
	file  string
	added chan struct{} // capacity 1

	mu   sync.Mutex // guards list, and is held while the file is written
	list []circlestate.DropLink
}

func openEnds(file string, log *slog.Logger) *ends {
	e := &ends{file: file, added: make(chan struct{}, 1)}
	b, err := atomicfile.Kept(file, int64(maxEnds*endSize))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("the links that were ended here cannot be read", "err", err)
	}
	for ; len(b) >= endSize; b = b[endSize:] {
		e.list = append(e.list, circlestate.DropLink{Space: ident.ShardID(binary.BigEndian.Uint64(b)), Hash: Hash(b[8:])})
	}
	return e
}

func (e *ends) all() []circlestate.DropLink {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.list
}

func (e *ends) has(hash Hash) bool {
	return slices.ContainsFunc(e.all(), func(d circlestate.DropLink) bool { return d.Hash == hash })
}

func (e *ends) add(drop circlestate.DropLink) error {
	err := e.change(drop, drop)
	select {
	case e.added <- struct{}{}:
	default:
	}
	return err
}

func (e *ends) remove(drop circlestate.DropLink) error { return e.change(drop) }

// change takes one off the list, and puts others on it.
func (e *ends) change(off circlestate.DropLink, on ...circlestate.DropLink) (err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	list := append(slices.DeleteFunc(slices.Clone(e.list), func(d circlestate.DropLink) bool { return d == off }), on...)
	var b []byte
	for _, d := range list {
		b = append(binary.BigEndian.AppendUint64(b, uint64(d.Space)), d.Hash[:]...)
	}
	switch {
	case len(list) > maxEnds:
		return space.ErrTooMany
	case len(list) == 0:
		err = atomicfile.Drop(e.file)
	default:
		err = atomicfile.Keep(e.file, b)
	}
	if err != nil {
		return fmt.Errorf("note an ended link: %w", err)
	}
	e.list = list
	return nil
}

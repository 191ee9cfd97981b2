// Package revocation remembers the sessions that people ended, for all boxes.
//
// A box notes a log-out in a file of its own, so that it holds there at once and needs
// nobody. It keeps the same list in the directory, as the value logout/BOX, as soon as the circle
// can decide; every box looks into the lists of all. Each of the two copies heals the other, also
// after a takeover. That needs nothing of level 2: a box of level 1 carries the values, and
// heeds them once it is updated.
package revocation

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"slices"
	"sync"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

const (
	below = "logout" // the names of the lists in the directory

	personWaits = 2 * time.Second // for the circle, at a log-out
	tryFor      = 10 * time.Second
	againAfter  = time.Second
)

// Node is what a Book needs of the box's node; *raftnode.Node is one.
type Node interface {
	Directory(fn func(circlestate.View) error) error
	Command(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	News() <-chan struct{}
}

// Config is what a Book stands on. The zero value gives one in memory, for this box alone.
type Config struct {
	Box    ident.BoxID
	Node   Node
	File   string
	Logger *slog.Logger // nil: none
}

// Book has the log-outs. It is safe for concurrent use.
type Book struct {
	cfg  Config
	wake chan struct{}

	writing sync.Mutex // held while own is changed and written; guards written
	written []byte     // what the file has

	mu  sync.Mutex // guards own, which is replaced and never changed
	own list
}

// Open reads what can be read of the file.
func Open(cfg Config) *Book {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	b := &Book{cfg: cfg, wake: make(chan struct{}, 1)}
	if cfg.File == "" {
		return b
	}
	var err error
	b.written, err = atomicfile.Kept(cfg.File, maxEntries*entrySize)
	b.own = decode(b.written)
	if err != nil && !errors.Is(err, fs.ErrNotExist) || len(b.own)*entrySize != len(b.written) {
		cfg.Logger.Warn("the file of log-outs is damaged, the circle's list counts", "err", err)
	}
	return b
}

// Ended reports whether a session was ended at any box, as far as this one knows; issued is
// the time of the token that is shown.
func (b *Book) Ended(v circlestate.View, account ident.AccountID, session uint32, issued time.Time) bool {
	token := newEntry(account, session, issued)
	return b.list().ends(token) || slices.ContainsFunc(v.SealedNames(below), func(name string) bool {
		s, _ := v.Sealed(name)
		return decode(s.Value).ends(token)
	})
}

// End ends a session, whose number is not zero, at this box. It reports whether the circle
// knows it, too; if not, Run sees to that.
func (b *Book) End(ctx context.Context, account ident.AccountID, session uint32, now time.Time) (everywhere bool) {
	ended := newEntry(account, session, now)
	b.change(func(own list) list {
		if slices.ContainsFunc(own, func(e entry) bool { return e.whose == ended.whose }) {
			return own
		}
		return own.with(list{ended})
	})
	if b.cfg.Node == nil {
		return true
	}
	ctx, done := context.WithTimeout(ctx, personWaits)
	defer done()
	if b.share(ctx) == nil {
		return true
	}
	select {
	case b.wake <- struct{}{}:
	default:
	}
	return false
}

// Run keeps the file and the directory alike until ctx ends; it returns nil. It needs a Node.
func (b *Book) Run(ctx context.Context) error {
	for {
		news := b.cfg.Node.News()
		var again <-chan time.Time
		try, done := context.WithTimeout(ctx, tryFor)
		if err := b.share(try); err != nil && len(b.list()) > 0 {
			b.cfg.Logger.Debug("log-outs wait for the circle", "err", err)
			news, again = nil, time.After(againAfter)
		}
		done()
		select {
		case <-ctx.Done():
			return nil
		case <-news:
		case <-again:
		case <-b.wake:
		}
	}
}

// share gives each of the two copies what only the other has.
func (b *Book) share(ctx context.Context) error {
	name := below + "/" + string(b.cfg.Box)
	for {
		var there circlestate.Sealed
		err := b.cfg.Node.Directory(func(v circlestate.View) error {
			there, _ = v.Sealed(name)
			return v.Err()
		})
		if err != nil {
			return err
		}
		all := b.change(decode(there.Value).with)
		if bytes.Equal(all, there.Value) {
			return nil
		}
		// Only: the directory here may be behind, as on an old card.
		out, err := b.cfg.Node.Command(ctx, circlestate.Command{PutSealed: &circlestate.PutSealed{Name: name, Value: all, Only: true, If: there.Version}})
		if err != nil || out.Code == circlestate.Done {
			return err
		}
		pause := againAfter / 10
		if out.Code != circlestate.Changed {
			pause = tryFor
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("share log-outs: %s: %w", out.Code, ctx.Err())
		case <-time.After(pause):
		}
	}
}

func (b *Book) list() list {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.own
}

// change replaces the list of this box, and returns it encoded. It holds in memory also when
// the disk takes nothing.
func (b *Book) change(fn func(own list) list) []byte {
	b.writing.Lock()
	defer b.writing.Unlock()
	own := fn(b.list())
	b.mu.Lock()
	b.own = own
	b.mu.Unlock()
	raw := own.encode()
	if b.cfg.File == "" || bytes.Equal(raw, b.written) {
		return raw
	}
	if err := atomicfile.Keep(b.cfg.File, raw); err != nil {
		b.cfg.Logger.Warn("write log-outs", "err", err)
	} else {
		b.written = raw
	}
	return raw
}

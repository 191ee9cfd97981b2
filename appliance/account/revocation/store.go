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
	listNamePrefix = "logout" // the names of the lists in the directory

	logoutSyncTimeout     = 2 * time.Second // for the circle, at a log-out
	backgroundSyncTimeout = 10 * time.Second
	syncRetryDelay        = time.Second
)

// Node is what a Book needs of the box's node; *raftnode.Node is one.
type Node interface {
	ViewCircleState(fn func(circlestate.View) error) error
	ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	CircleChanged() <-chan struct{}
}

// Config is what a Book stands on. The zero value gives one in memory, for this box alone.
type Config struct {
	Box    ident.BoxID
	Node   Node
	File   string
	Logger *slog.Logger // nil: none
}

// Store has the log-outs. It is safe for concurrent use.
type Store struct {
	cfg           Config
	syncRequested chan struct{}

	writeMu     sync.Mutex // held while own is changed and written; guards written
	fileContent []byte     // what the file has

	mu    sync.Mutex // guards own, which is replaced and never changed
	local logoutList
}

// Open reads what can be read of the file.
func Open(cfg Config) *Store {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	b := &Store{cfg: cfg, syncRequested: make(chan struct{}, 1)}
	if cfg.File == "" {
		return b
	}
	var err error
	b.fileContent, err = atomicfile.ReadWithBackup(cfg.File, maxEntries*encodedEntrySize)
	b.local = decodeLogoutList(b.fileContent)
	if err != nil && !errors.Is(err, fs.ErrNotExist) || len(b.local)*encodedEntrySize != len(b.fileContent) {
		cfg.Logger.Warn("the file of log-outs is damaged, the circle's list counts", "err", err)
	}
	return b
}

// IsRevoked reports whether a session was ended at any box, as far as this one knows; issued is
// the time of the token that is shown.
func (b *Store) IsRevoked(v circlestate.View, account ident.AccountID, session uint32, issued time.Time) bool {
	token := newLogoutEntry(account, session, issued)
	return b.localList().revokes(token) || slices.ContainsFunc(v.SealedNames(listNamePrefix), func(name string) bool {
		s, _ := v.SealedValue(name)
		return decodeLogoutList(s.Value).revokes(token)
	})
}

// Revoke ends a session, whose number is not zero, at this box. It reports whether the circle
// knows it, too; if not, Run sees to that.
func (b *Store) Revoke(ctx context.Context, account ident.AccountID, session uint32, now time.Time) (replicated bool) {
	revoked := newLogoutEntry(account, session, now)
	b.updateLocalList(func(local logoutList) logoutList {
		if slices.ContainsFunc(local, func(e logoutEntry) bool { return e.sessionKey == revoked.sessionKey }) {
			return local
		}
		return local.merge(logoutList{revoked})
	})
	if b.cfg.Node == nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, logoutSyncTimeout)
	defer cancel()
	if b.syncWithCircle(ctx) == nil {
		return true
	}
	select {
	case b.syncRequested <- struct{}{}:
	default:
	}
	return false
}

// Run keeps the file and the directory alike until ctx ends; it returns nil. It needs a Node.
func (b *Store) Run(ctx context.Context) error {
	for {
		changed := b.cfg.Node.CircleChanged()
		var retry <-chan time.Time
		syncCtx, cancel := context.WithTimeout(ctx, backgroundSyncTimeout)
		if err := b.syncWithCircle(syncCtx); err != nil && len(b.localList()) > 0 {
			b.cfg.Logger.Debug("log-outs wait for the circle", "err", err)
			changed, retry = nil, time.After(syncRetryDelay)
		}
		cancel()
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-retry:
		case <-b.syncRequested:
		}
	}
}

// syncWithCircle gives each of the two copies what only the other has.
func (b *Store) syncWithCircle(ctx context.Context) error {
	name := listNamePrefix + "/" + string(b.cfg.Box)
	for {
		var stored circlestate.SealedValue
		err := b.cfg.Node.ViewCircleState(func(v circlestate.View) error {
			stored, _ = v.SealedValue(name)
			return v.Err()
		})
		if err != nil {
			return err
		}
		merged := b.updateLocalList(decodeLogoutList(stored.Value).merge)
		if bytes.Equal(merged, stored.Value) {
			return nil
		}
		// Only: the directory here may be behind, as on an old card.
		out, err := b.cfg.Node.ProposeCommand(ctx, circlestate.Command{PutSealed: &circlestate.PutSealed{Name: name, Value: merged, Conditional: true, IfVersion: stored.Version}})
		if err != nil || out.Code == circlestate.Done {
			return err
		}
		pause := syncRetryDelay / 10
		if out.Code != circlestate.VersionConflict {
			pause = backgroundSyncTimeout
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("share log-outs: %s: %w", out.Code, ctx.Err())
		case <-time.After(pause):
		}
	}
}

func (b *Store) localList() logoutList {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.local
}

// updateLocalList replaces the list of this box, and returns it encoded. It holds in memory also when
// the disk takes nothing.
func (b *Store) updateLocalList(fn func(local logoutList) logoutList) []byte {
	b.writeMu.Lock()
	defer b.writeMu.Unlock()
	local := fn(b.localList())
	b.mu.Lock()
	b.local = local
	b.mu.Unlock()
	raw := local.encode()
	if b.cfg.File == "" || bytes.Equal(raw, b.fileContent) {
		return raw
	}
	if err := atomicfile.WriteWithBackup(b.cfg.File, raw); err != nil {
		b.cfg.Logger.Warn("write log-outs", "err", err)
	} else {
		b.fileContent = raw
	}
	return raw
}

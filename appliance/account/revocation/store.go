// Package revocation records the sessions that users have logged out of, and shares that record
// among all boxes.
//
// A box writes each logout to a local file, so the logout takes effect on that box at once and
// needs no other box. As soon as the circle can commit changes, the box also stores the same list
// in the replicated circle state, as the value logout/BOX. Every box checks the lists of all boxes.
// The file and the value each repair the other, even after a takeover (the restart of a circle that
// has lost most of its houses).
//
// None of this requires format level 2. A box at level 1 replicates the values, and enforces them
// once its software is updated.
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
	"redhen/provision/sleep"
	"redhen/raftnode/fsm/circlestate"
)

const (
	logoutListNamePrefix = "logout" // prefix of the lists' names in the circle state

	logoutSyncTimeout     = 2 * time.Second // how long a logout waits for the circle to commit it
	backgroundSyncTimeout = 10 * time.Second
	syncRetryDelay        = time.Second
)

// RaftNode is the part of the box's Raft node that a Store uses. [raftnode.Node] implements it.
type RaftNode interface {
	ViewCircleState(fn func(circlestate.View) error) error
	ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	CircleChanged() <-chan struct{}
}

// Config configures a Store. The zero value gives an in-memory store that applies only to this box.
type Config struct {
	Box      ident.BoxID
	RaftNode RaftNode
	FilePath string
	Logger   *slog.Logger // nil disables logging
}

// Store records logouts and checks session tokens against them. It is safe for concurrent use.
type Store struct {
	cfg           Config
	syncRequested chan struct{}

	writeMu     sync.Mutex // serializes changing and saving localLogouts; guards fileContent
	fileContent []byte     // what the file currently contains

	mu           sync.Mutex // guards localLogouts, which is replaced but never modified in place
	localLogouts logoutList
}

// Open returns a Store with the intact entries of the configured file. It logs a warning if the
// file is corrupt.
func Open(cfg Config) *Store {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	b := &Store{cfg: cfg, syncRequested: make(chan struct{}, 1)}
	if cfg.FilePath == "" {
		return b
	}
	var err error
	b.fileContent, err = atomicfile.ReadWithBackup(cfg.FilePath, maxLogoutEntries*encodedEntrySize)
	b.localLogouts = decodeLogoutList(b.fileContent)
	if err != nil && !errors.Is(err, fs.ErrNotExist) || len(b.localLogouts)*encodedEntrySize != len(b.fileContent) {
		cfg.Logger.Warn("logout file is corrupt, using the circle's list", "err", err)
	}
	return b
}

// IsRevoked reports whether a session was logged out on any box, as far as this box knows. The
// argument issued is the time at which the presented token was issued.
func (store *Store) IsRevoked(v circlestate.View, account ident.AccountID, session uint32, issued time.Time) bool {
	token := newLogoutEntry(account, session, issued)
	return store.localLogoutList().revokes(token) || slices.ContainsFunc(v.SealedValueNames(logoutListNamePrefix), func(name string) bool {
		s, _ := v.SealedValue(name)
		return decodeLogoutList(s.Value).revokes(token)
	})
}

// Revoke logs a session out on this box. The session ID must not be zero. The result reports
// whether the logout also reached the circle state. If it did not, Run keeps trying.
func (store *Store) Revoke(ctx context.Context, account ident.AccountID, session uint32, now time.Time) (replicated bool) {
	revoked := newLogoutEntry(account, session, now)
	store.updateLocalList(func(local logoutList) logoutList {
		if slices.ContainsFunc(local, func(e logoutEntry) bool { return e.sessionKey == revoked.sessionKey }) {
			return local
		}
		return local.merge(logoutList{revoked})
	})
	if store.cfg.RaftNode == nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, logoutSyncTimeout)
	defer cancel()
	if store.syncWithCircle(ctx) == nil {
		return true
	}
	sleep.Wake(store.syncRequested)
	return false
}

// Run keeps the file and the circle state in sync until ctx is done, and then returns nil. It
// requires Config.RaftNode.
func (store *Store) Run(ctx context.Context) error {
	for {
		changed := store.cfg.RaftNode.CircleChanged()
		var retry <-chan time.Time
		syncCtx, cancel := context.WithTimeout(ctx, backgroundSyncTimeout)
		if err := store.syncWithCircle(syncCtx); err != nil && len(store.localLogoutList()) > 0 {
			store.cfg.Logger.Debug("cannot sync logouts with the circle yet", "err", err)
			changed, retry = nil, time.After(syncRetryDelay)
		}
		cancel()
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-retry:
		case <-store.syncRequested:
		}
	}
}

// syncWithCircle merges the local list with this box's list in the circle state, and updates both.
func (store *Store) syncWithCircle(ctx context.Context) error {
	name := logoutListNamePrefix + "/" + string(store.cfg.Box)
	for {
		var stored circlestate.SealedValue
		err := store.cfg.RaftNode.ViewCircleState(func(v circlestate.View) error {
			stored, _ = v.SealedValue(name)
			return v.Err()
		})
		if err != nil {
			return err
		}
		merged := store.updateLocalList(decodeLogoutList(stored.Value).merge)
		if bytes.Equal(merged, stored.Value) {
			return nil
		}
		// Write this box's logout list only if the version that was read is still current. The
		// local copy of the circle state may be stale, for example on a disk that has reverted to
		// older data, and the write would then erase newer logouts.
		out, err := store.cfg.RaftNode.ProposeCommand(ctx, circlestate.Command{PutSealedValue: &circlestate.PutSealedValue{Name: name, Value: merged, Conditional: true, IfVersion: stored.ModifiedAtIndex}})
		if err != nil || out.Code == circlestate.Done {
			return err
		}
		pause := syncRetryDelay / 10
		if out.Code != circlestate.VersionConflict {
			pause = backgroundSyncTimeout
		}
		if err := sleep.For(ctx, pause); err != nil {
			return fmt.Errorf("sync logouts with the circle: %s: %w", out.Code, err)
		}
	}
}

func (store *Store) localLogoutList() logoutList {
	store.mu.Lock()
	defer store.mu.Unlock()
	return store.localLogouts
}

// updateLocalList replaces the list of this box with the result of fn, saves it, and returns its
// encoding. The change takes effect in memory even if the file cannot be written.
func (store *Store) updateLocalList(fn func(local logoutList) logoutList) []byte {
	store.writeMu.Lock()
	defer store.writeMu.Unlock()
	local := fn(store.localLogoutList())
	store.mu.Lock()
	store.localLogouts = local
	store.mu.Unlock()
	raw := local.encode()
	if store.cfg.FilePath == "" || bytes.Equal(raw, store.fileContent) {
		return raw
	}
	if err := atomicfile.WriteWithBackup(store.cfg.FilePath, raw); err != nil {
		store.cfg.Logger.Warn("cannot write logout file", "err", err)
	} else {
		store.fileContent = raw
	}
	return raw
}

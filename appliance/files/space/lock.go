package space

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// Lock is a WebDAV lock. It prevents other clients from changing a file or directory for a limited
// time.
type Lock struct {
	// Token identifies the lock. Anyone who knows the token may write.
	Token string
	// Path is the locked path. If Recursive is true, everything below it is locked too.
	Path      string
	Recursive bool
	// ClientDescription is the client's own description of itself.
	ClientDescription string
	// Author is the account that took the lock.
	Author ident.AccountID
	// Expires is when the lock expires.
	Expires time.Time

	nodeID catalog.NodeID
}

// Covers reports whether the lock protects the path p.
func (l Lock) Covers(p string) bool { return p == l.Path || l.Recursive && IsWithin(p, l.Path) }

// LockOptions holds the options of [FS.Lock].
type LockOptions struct {
	// Recursive also locks everything below the path.
	Recursive bool
	// ClientDescription is the client's own description of itself.
	ClientDescription string
	// Timeout is how long the lock lasts unless it is refreshed.
	Timeout time.Duration
}

// Locks returns the locks of the space that have not expired.
func (f *FS) Locks(ctx context.Context) ([]Lock, error) {
	stored, err := f.cfg.Store.Locks(ctx)
	if err != nil {
		return nil, MapStoreError(err)
	}
	var locks []Lock
	now := f.cfg.Now()
	for _, l := range stored {
		if expires := timeFromMillis(l.ExpiresAt); now.Before(expires) {
			locks = append(locks, Lock{Token: l.Token, Path: "/" + strings.TrimPrefix(l.Path, "/"), Recursive: !l.IsDepthZero, ClientDescription: l.OwnerDescription, Author: l.OwnerID, Expires: expires, nodeID: l.Node})
		}
	}
	return locks, nil
}

// Lock locks the file or directory at p. It returns [ErrLocked] if another lock conflicts.
func (f *FS) Lock(ctx context.Context, p string, opt LockOptions) (Lock, WriteResult, error) {
	p, err := Clean(p)
	if err != nil {
		return Lock{}, WriteResult{}, err
	}
	l := Lock{Token: newLockToken(), Path: p, Recursive: opt.Recursive, ClientDescription: opt.ClientDescription, Author: f.cfg.Account}
	return f.setLock(ctx, l, opt.Timeout)
}

// RefreshLock extends a lock. It returns [ErrNoLock] if the lock has ended.
func (f *FS) RefreshLock(ctx context.Context, l Lock, d time.Duration) (Lock, WriteResult, error) {
	return f.setLock(ctx, l, d)
}

// newLockToken returns a random UUID (RFC 9562, version 4) as a URN.
func newLockToken() string {
	var b [16]byte
	rand.Read(b[:]) // never fails (crypto/rand, Go 1.24)
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("urn:uuid:%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

func (f *FS) setLock(ctx context.Context, l Lock, d time.Duration) (Lock, WriteResult, error) {
	if f.cfg.ReadOnly {
		return Lock{}, WriteResult{}, ErrReadOnly
	}
	e, err := f.stat(ctx, l.Path)
	if err != nil {
		return Lock{}, WriteResult{}, err
	}
	l.Expires, l.nodeID = time.UnixMilli(f.cfg.Now().Add(d).UnixMilli()), e.Node
	a, err := f.lockNode(ctx, l, e)
	return l, a, err
}

func (f *FS) lockNode(ctx context.Context, l Lock, e catalog.Entry) (WriteResult, error) {
	return f.applyLockOp(ctx, catalog.Op{Kind: catalog.SetLock, Dir: e.Dir, Name: e.Name, Node: e.Node, Lock: &catalog.Lock{
		Token: l.Token, Node: e.Node, IsDepthZero: !l.Recursive, OwnerDescription: l.ClientDescription, OwnerID: f.cfg.Account, ExpiresAt: l.Expires.UnixMilli()}})
}

// applyLockOp applies an operation that sets or releases a WebDAV lock. The only field of the
// result that is set is DurableCopyCount, the number of houses that have stored the change.
func (f *FS) applyLockOp(ctx context.Context, op catalog.Op) (WriteResult, error) {
	out, copies, err := f.cfg.Store.Write(ctx, f.cfg.Account, op, 0)
	if err != nil {
		return WriteResult{}, MapStoreError(err)
	}
	return WriteResult{DurableCopyCount: copies}, outcomeError(op, out)
}

// Unlock releases a lock, even if the locked entry has been moved. It returns [ErrNoLock] if the
// lock has ended.
func (f *FS) Unlock(ctx context.Context, l Lock) (WriteResult, error) {
	if f.cfg.ReadOnly {
		return WriteResult{}, ErrReadOnly
	}
	a, err := f.applyLockOp(ctx, catalog.Op{Kind: catalog.Unlock, Node: l.nodeID, Lock: &catalog.Lock{Token: l.Token, Node: l.nodeID}})
	if errors.Is(err, ErrNotFound) {
		err = ErrNoLock
	}
	return a, err
}

// writeAndRebindLocks is like write for an operation that removes or replaces the entries at the
// given paths. It keeps the locks on those paths up to date.
func (f *FS) writeAndRebindLocks(ctx context.Context, s resolvedPath, op catalog.Op, minCopies int, paths ...string) (WriteResult, error) {
	if rules, err := f.cfg.Store.FormatState(ctx); err == nil && rules.FormatLevel >= 2 { // catalogs of format version 2 or later update the locks themselves
		return f.write(ctx, s, op, minCopies)
	}
	locks, err := f.Locks(ctx)
	if err != nil {
		return WriteResult{}, err
	}
	a, err := f.write(ctx, s, op, minCopies)
	if err == nil {
		f.rebindLocks(ctx, locks, paths...)
	}
	return a, err
}

// rebindLocks keeps WebDAV locks attached to their paths (RFC 4918 §7.6) after entries were moved
// to or from those paths. This is needed because version 1 of the catalog format (format level 1)
// moves a lock along with the locked entry.
//
// Each lock is transferred to the entry that is now at its path, and ends if there is none. A
// client that writes a new file, renames it over the old one and continues writing therefore keeps
// its lock.
//
// Errors are ignored. The write has succeeded regardless, and locks expire by themselves.
func (f *FS) rebindLocks(ctx context.Context, locks []Lock, paths ...string) {
	replacements := map[string]catalog.Entry{} // by lock token: the new entry at the lock's path
	for _, l := range locks {
		if l.Author != f.cfg.Account || !slices.ContainsFunc(paths, func(p string) bool { return IsWithin(l.Path, p) }) {
			continue
		}
		e, err := f.stat(ctx, l.Path)
		if err == nil && e.Node == l.nodeID {
			continue // the locked entry is still at its path, even if its content was replaced
		}
		_, _ = f.Unlock(ctx, l)
		if err == nil {
			replacements[l.Token] = e
		}
	}
	for _, l := range locks {
		if e, ok := replacements[l.Token]; ok {
			_, _ = f.lockNode(ctx, l, e)
		}
	}
}

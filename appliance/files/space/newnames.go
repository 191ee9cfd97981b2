package space

import (
	"cmp"
	"context"
	"strings"
	"sync"

	"golang.org/x/text/cases"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// NameLocks makes the writes of one box take turns if they create equivalent names in the same
// directory. Sync clients upload in parallel, so "NOTES" and "notes" would otherwise both pass the
// collision check, and one would be stored under a name that the client never asked for. The zero
// value is ready to use.
type NameLocks struct {
	held sync.Map // from nameLockKey to a channel that is closed on unlock
}

type nameLockKey struct {
	shard      ident.ShardID
	dir        catalog.NodeID
	foldedName string
}

func (l *NameLocks) lock(ctx context.Context, key nameLockKey) (unlock func(), err error) {
	unlocked := make(chan struct{})
	for {
		holder, isHeld := l.held.LoadOrStore(key, unlocked)
		if !isHeld {
			return func() {
				l.held.Delete(key)
				close(unlocked)
			}, nil
		}
		select {
		case <-holder.(chan struct{}):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// reserveName locks the name that a write creates, and checks that no equivalent name has appeared
// since the path was resolved. The node that is written may have such a name itself.
func (f *FS) reserveName(ctx context.Context, s resolvedPath, written catalog.NodeID) (unlock func(), err error) {
	folded := cases.Fold().String(strings.ToUpper(s.name))
	if unlock, err = f.cfg.NameLocks.lock(ctx, nameLockKey{f.Identity().Shard, cmp.Or(s.parent.Node, f.cfg.Root), folded}); err != nil {
		return nil, MapStoreError(err)
	}
	dir, _ := Split(s.path)
	// The lookup fails if the directory was moved meanwhile. The write then follows the directory.
	if _, colliding, _ := f.lookupName(ctx, dir, s.name); colliding != nil && colliding.Node != written {
		unlock()
		return nil, &NameCollisionError{s.name, colliding.Name}
	}
	return unlock, nil
}

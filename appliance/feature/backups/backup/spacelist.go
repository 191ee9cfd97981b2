package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"redhen/appliance/feature/backups/format"
	"redhen/provision/ident"
	"redhen/provision/sleep"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// The first bytes of the keys of files' contents and of a bucket's objects; see
// docs/reference/backup-format.md.
const (
	contentsTable = 0x13
	objectsTable  = 0x21
)

// spaceList is a state of a space that a target has, with the contents that it refers to. It outlasts a
// run, so that the next one need not copy and read a state that has not changed.
type spaceList struct {
	version     spaceVersion  // from before the state was copied
	state       format.Stream // nil if there is none
	stateChunks []chunk.Hash
	contents    contentSpool

	isOffline bool // no online box has the space, so the state is that of an earlier snapshot, if any
	// missed has the contents that the circle could not read before the state was copied, and unreadable
	// has the paths that they have in the state.
	missed     map[manifest.Fingerprint]bool
	unreadable []string
}

// spaceLists has the latest list of each space for one target.
type spaceLists map[ident.ShardID]*spaceList

// set replaces a list. A nil list removes it.
func (l spaceLists) set(id ident.ShardID, list *spaceList) {
	if old := l[id]; old != nil && (list == nil || list.contents.spool != old.contents.spool) {
		old.contents.spool.close()
	}
	l[id] = list
	if list == nil {
		delete(l, id)
	}
}

// reuseState adds the state of a list to the snapshot, and reports whether the target has all of it.
func (p *pass) reuseState(list *spaceList) bool {
	return !slices.ContainsFunc(list.stateChunks, func(h chunk.Hash) bool { return !p.writer.ReuseList(h) })
}

// updateList adds the current state of a space to the snapshot. It copies the state unless the list is
// known to be current.
func (p *pass) updateList(ctx context.Context, id ident.ShardID) error {
	old := p.lists[id]
	if old == nil {
		return p.copyList(ctx, id, nil)
	}
	version := p.versions[id]
	if p.trustsLists && !old.isOffline && version.isExact() && old.version == version && p.reuseState(old) {
		return nil
	}
	return p.copyList(ctx, id, old.missed)
}

// copyList adds a fresh state of a space to the snapshot, and finds the paths of the missed contents there.
func (p *pass) copyList(ctx context.Context, id ident.ShardID, missed map[manifest.Fingerprint]bool) error {
	list, err := p.saveCurrentState(ctx, id, missed)
	for round := 1; errors.Is(err, kv.ErrClosed) && round < maxRounds; round++ { // the replica is being replaced, as after a split
		if err = sleep.For(ctx, time.Second); err == nil {
			list, err = p.saveCurrentState(ctx, id, missed)
		}
	}
	if isOffline := errors.Is(err, raftnode.ErrPartitioned); isOffline || errors.Is(err, raftnode.ErrNoState) {
		if list, err = p.carryOver(ctx, id); err == nil {
			list.isOffline = isOffline || list.state != nil
		}
	}
	if err == nil {
		p.lists.set(id, list)
	}
	return err
}

// saveCurrentState is one attempt of [pass.copyList].
func (p *pass) saveCurrentState(ctx context.Context, id ident.ShardID, missed map[manifest.Fingerprint]bool) (*spaceList, error) {
	var unreadable []string
	list, err := p.saveState(ctx, p.lists[id], func(read stateReader) error {
		return p.Node.ViewState(ctx, id, func(r kv.Reader) error {
			v := catalog.View{Reader: r}
			if len(missed) > 0 {
				unreadable = v.PathsWithContent(missed)
			}
			return read(r.Scan(nil, nil), func(key []byte) int64 { return modTimeOf(v, key) })
		})
	})
	if err != nil {
		return nil, err
	}
	list.version = p.versions[id]
	list.missed = missed
	list.unreadable = unreadable
	return list, nil
}

// modTimeOf returns the modification time of the file or object with a key. It is 0 for old versions and
// deleted files, which are therefore sent last.
func modTimeOf(v catalog.View, key []byte) int64 {
	switch {
	case key[0] == contentsTable && len(key) == 1+len(catalog.NodeID{}):
		if e, exists := v.EntryByNodeID(catalog.NodeID(key[1:])); exists {
			return max(e.ModTime, 1)
		}
	case key[0] == objectsTable:
		o, _ := v.Object(string(key[1:]))
		return o.ModTime
	}
	return 0
}

// stateReader reads the records of a state, and never waits for the target. It calls modTime with the key
// of each content that the target seems to lack.
type stateReader func(records iter.Seq2[[]byte, []byte], modTime func(key []byte) int64) error

// saveState adds a state to the snapshot, without its contents. open must pass the state to its argument,
// and the upload begins only after open has returned. old is the space's previous list, or nil. It stays
// valid, and shares its spool with the result.
func (p *pass) saveState(ctx context.Context, old *spaceList, open func(stateReader) error) (*spaceList, error) {
	if old == nil {
		old = new(spaceList)
	}
	contents := newContentsUpdate(old.contents, p.TempPrefix)
	staged := p.newStagedState()
	defer staged.close()
	err := open(func(records iter.Seq2[[]byte, []byte], modTime func(key []byte) int64) error {
		return staged.read(ctx, records, func(piece []byte, h chunk.Hash, isStored bool) error {
			// If the target lacks a piece, it may lack the contents too, which then need their times.
			if isStored && contents.keep(h) {
				return nil
			}
			return p.spoolContents(contents, piece, h, modTime)
		})
	})
	list := &spaceList{contents: contents.result}
	if err == nil {
		list.state, err = staged.upload()
	}
	if err != nil {
		if list.contents.spool != old.contents.spool {
			list.contents.spool.close()
		}
		return nil, err
	}
	list.stateChunks = slices.Concat(staged.chunks, list.state)
	return list, nil
}

// spoolContents adds the contents that a piece of a state refers to. h identifies the piece.
func (p *pass) spoolContents(to *contentsUpdate, piece []byte, h chunk.Hash, modTime func(key []byte) int64) error {
	records, ok := format.ParsePiece(piece)
	if !ok {
		return errors.New("the records of a state are not sorted")
	}
	var encoded []byte
	var inlineBytes int64
	for _, r := range records {
		for c := range (catalog.View{Reader: oneRecord{key: r.Key, value: r.Value}}).RetainedContents() {
			if len(c.Chunks) == 0 {
				inlineBytes += c.Size
				continue
			}
			var at int64
			if c.HashListDepth > 0 || !p.writer.IsStored(c.Chunks[len(c.Chunks)-1]) {
				at = modTime(r.Key)
			}
			encoded = appendSpooled(encoded, c, at)
		}
	}
	return to.add(h, encoded, inlineBytes)
}

// carryOver saves a space as the newest intact snapshot has it, so that it neither vanishes from the
// backup nor is pruned. It prefers a complete snapshot. The result has no state if no snapshot has one.
func (p *pass) carryOver(ctx context.Context, id ident.ShardID) (*spaceList, error) {
	incomplete := slices.DeleteFunc(slices.Clone(p.earlier), format.Snapshot.IsComplete)
	for _, s := range slices.Backward(slices.Concat(incomplete, format.OnlyComplete(p.earlier))) {
		index, err := p.reader.Index(ctx, s)
		if err == nil && index.Spaces[id] != nil && s.FormatLevel <= p.level {
			var list *spaceList
			if list, err = p.copyState(ctx, p.lists[id], index.Spaces[id]); err == nil {
				list.unreadable = slices.DeleteFunc(index.Unreadable[id], func(path string) bool { return path == "/" })
				return list, nil
			}
		}
		if err != nil && !format.IsLost(err) {
			return nil, err
		}
	}
	return new(spaceList), nil
}

// copyState adds a state of an earlier snapshot to this one. It downloads the state unless known, which
// may be nil, is its list.
func (p *pass) copyState(ctx context.Context, known *spaceList, state format.Stream) (*spaceList, error) {
	if known != nil && slices.Equal(known.state, state) && p.trustsLists && p.reuseState(known) {
		return known, nil
	}
	var readErr error
	records := func(yield func(key, value []byte) bool) {
		readErr = p.reader.Records(ctx, state, func(key, value []byte) error {
			if !yield(key, value) {
				return context.Canceled
			}
			return nil
		})
	}
	return p.saveState(ctx, known, func(read stateReader) error {
		err := read(records, func([]byte) int64 { return 0 })
		return cmp.Or(err, readErr)
	})
}

// oneRecord is a state with a single record. It supports only what RetainedContents needs.
type oneRecord struct {
	kv.Reader
	key, value []byte
}

func (r oneRecord) Scan(prefix, _ []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		_ = bytes.HasPrefix(r.key, prefix) && yield(r.key, r.value)
	}
}

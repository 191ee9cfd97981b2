package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/backups/format"
	"redhen/provision/ident"
	"redhen/provision/sleep"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

const (
	parallelChunks = 4 // each holds two buffers of up to 1 MiB
	// maxRounds limits how often a space is read again because chunks were collected meanwhile.
	maxRounds = 8
)

// pass writes one snapshot.
type pass struct {
	*Config
	writer  *format.Writer
	reader  *format.Reader
	earlier []format.Snapshot

	offlineSpaces int
}

// savedSpace is the part of a snapshot that belongs to one space.
type savedSpace struct {
	state           format.Stream // nil if there is none
	bytes           int64
	unreadable      []string
	unreadableFiles int
	isOffline       bool
}

// save uploads each space and then the circle state, so that the latter knows whatever the spaces
// refer to. It returns what the caller must commit.
func (p *pass) save(ctx context.Context) (s format.Snapshot, index format.Index, err error) {
	s = format.Snapshot{Sequence: 1, Time: p.Now(), IsPartitioned: p.Node.Partitioned()}
	if n := len(p.earlier); n > 0 {
		s.Sequence += p.earlier[n-1].Sequence + uint64(p.earlier[n-1].NewerUnreadable)
	}
	var spaces []circlestate.Space
	err = p.Node.ViewCircleState(func(v circlestate.View) error {
		spaces = spacesToBackUp(v)
		s.FormatLevel = v.FormatLevel()
		return v.Err()
	})
	saved := map[ident.ShardID]savedSpace{}
	for i := 0; i < len(spaces) && err == nil; i++ {
		saved[spaces[i].ID], err = p.saveSpace(ctx, spaces[i].ID, s.FormatLevel)
	}
	if err != nil {
		return s, index, err
	}
	index = format.Index{Spaces: map[ident.ShardID]format.Stream{}, Unreadable: map[ident.ShardID][]string{}}
	err = p.Node.ViewStateCopy(ctx, ident.CircleShard, func(r kv.Reader) (err error) {
		v := new(circlestate.StateMachine).View(r)
		s.Circle, s.CircleName, s.FormatLevel = v.Roster().Circle(), v.Roster().Name(), v.FormatLevel()
		for _, space := range v.Spaces() { // without those that were purged meanwhile
			p.addSpace(&s, index, space.ID, saved[space.ID])
		}
		if s.Restore, err = p.RestoreMaterial(r); err == nil {
			index.Circle, err = p.writer.PutRecords(r.Scan(nil, nil))
		}
		return cmp.Or(err, v.Err())
	})
	s.IsPartitioned = s.IsPartitioned || p.Node.Partitioned()
	return s, index, err
}

// spacesToBackUp omits the spaces that have stayed with the other side of a split.
func spacesToBackUp(v circlestate.View) []circlestate.Space {
	return slices.DeleteFunc(v.Spaces(), func(s circlestate.Space) bool { return len(v.SpaceHoldersOnOtherSide(s.ID)) > 0 })
}

func (p *pass) addSpace(s *format.Snapshot, index format.Index, id ident.ShardID, saved savedSpace) {
	s.Bytes, s.UnreadableFiles = s.Bytes+saved.bytes, s.UnreadableFiles+saved.unreadableFiles
	if saved.state != nil {
		index.Spaces[id] = saved.state
	}
	if saved.isOffline {
		p.offlineSpaces++
		saved.unreadable = slices.Insert(saved.unreadable, 0, "/")
	}
	if len(saved.unreadable) > 0 {
		index.Unreadable[id] = saved.unreadable
	}
}

// saveSpace saves a state of a space with its chunks. A chunk may be missing because it was collected
// after the state was copied, so a file counts as unreadable only if a fresh state still needs it.
func (p *pass) saveSpace(ctx context.Context, id ident.ShardID, level uint64) (saved savedSpace, err error) {
	var missedBefore map[manifest.Fingerprint]bool
	for round, isDone := 1, false; !isDone && err == nil; round++ {
		err = p.Node.ViewStateCopy(ctx, id, func(r kv.Reader) (err error) {
			v := catalog.View{Reader: r}
			size, missed, err := p.saveContents(ctx, id, v.RetainedContents())
			saved.bytes += size
			isNew := func(f manifest.Fingerprint) bool { return !missedBefore[f] }
			if err != nil || round < maxRounds && slices.ContainsFunc(slices.Collect(maps.Keys(missed)), isNew) {
				missedBefore = missed
				return err
			}
			if isDone = true; len(missed) > 0 {
				saved.unreadable = v.PathsWithContent(missed)
				saved.unreadableFiles = max(len(saved.unreadable), len(missed)) // old versions have no path
			}
			saved.state, err = p.writer.PutRecords(r.Scan(nil, nil))
			return err
		})
		if errors.Is(err, kv.ErrClosed) && !isDone && round < maxRounds { // the replica is being replaced, as after a split
			err = sleep.For(ctx, time.Second)
		}
	}
	if isOffline := errors.Is(err, raftnode.ErrPartitioned); isOffline || errors.Is(err, raftnode.ErrNoState) {
		saved, err = p.carryOver(ctx, id, level)
		saved.isOffline = isOffline || saved.state != nil
	}
	return saved, err
}

// saveContents uploads the chunks that the target lacks. It returns the size of the contents that are
// new to the snapshot, and those of them that the circle cannot read.
func (p *pass) saveContents(ctx context.Context, space ident.ShardID, contents iter.Seq[manifest.Content]) (size int64, _ map[manifest.Fingerprint]bool, _ error) {
	uploads, uploadCtx := errgroup.WithContext(ctx)
	uploads.SetLimit(parallelChunks)
	var mu sync.Mutex
	missed := map[manifest.Fingerprint]bool{}
	upload := func(c manifest.Content, h chunk.Hash, err error) {
		uploads.Go(func() error {
			var data []byte
			if err == nil {
				data, err = p.Node.ReadChunk(uploadCtx, space, h)
			}
			if err == nil {
				defer p.RecycleChunk(data)
				return p.writer.PutChunk(h, data)
			} else if !errors.Is(err, chunk.ErrMissing) && !errors.Is(err, manifest.ErrInvalidContent) {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			missed[c.Fingerprint()] = true
			return nil
		})
	}
	readList := func(ctx context.Context, h chunk.Hash) ([]byte, error) {
		list, err := p.Node.ReadChunk(ctx, space, h)
		if errors.Is(err, chunk.ErrMissing) {
			if saved, backupErr := p.reader.Chunk(ctx, h); !format.IsLost(backupErr) {
				list, err = saved, backupErr
			}
		}
		if err != nil {
			return nil, err
		}
		return list, p.writer.PutCopy(h, list)
	}
	for c := range contents {
		if n := len(c.Chunks); n == 0 || !p.writer.Has(c.Chunks[0]) || !p.writer.Has(c.Chunks[n-1]) {
			size += c.Size // a copy, as in an album, takes no room
		}
		for h, err := range manifest.Walk(uploadCtx, c, readList) {
			if uploadCtx.Err() != nil {
				return 0, nil, cmp.Or(uploads.Wait(), ctx.Err())
			} else if err != nil || !p.writer.Reuse(h) {
				upload(c, h, err)
			}
		}
	}
	return size, missed, uploads.Wait()
}

// carryOver saves a space as the newest intact snapshot has it, so that it neither vanishes from the
// backup nor is pruned. The result has no state if no snapshot has one.
func (p *pass) carryOver(ctx context.Context, id ident.ShardID, level uint64) (savedSpace, error) {
	for _, s := range slices.Backward(p.earlier) {
		index, err := p.reader.Index(ctx, s)
		if err == nil && index.Spaces[id] != nil && s.FormatLevel <= level {
			paths := slices.DeleteFunc(index.Unreadable[id], func(path string) bool { return path == "/" })
			var saved savedSpace
			if saved, err = p.copyState(ctx, id, index.Spaces[id]); err == nil {
				saved.unreadable = paths
				return saved, nil
			}
		}
		if err != nil && !format.IsLost(err) {
			return savedSpace{}, err
		}
	}
	return savedSpace{}, nil
}

// copyState adds a state of an earlier snapshot to this one, with its chunks.
func (p *pass) copyState(ctx context.Context, id ident.ShardID, state format.Stream) (saved savedSpace, err error) {
	var readErr error
	records := func(yield func(key, value []byte) bool) {
		readErr = cmp.Or(readErr, p.reader.Records(ctx, state, func(key, value []byte) error {
			if !yield(key, value) {
				return context.Canceled
			}
			return nil
		}))
	}
	size, missed, err := p.saveContents(ctx, id, func(yield func(manifest.Content) bool) {
		for key, value := range records {
			for c := range (catalog.View{Reader: oneRecord{key: key, value: value}}).RetainedContents() {
				if !yield(c) {
					return
				}
			}
		}
	})
	if saved.bytes, saved.unreadableFiles = size, len(missed); err == nil && readErr == nil {
		saved.state, err = p.writer.PutRecords(records)
	}
	return saved, cmp.Or(err, readErr)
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

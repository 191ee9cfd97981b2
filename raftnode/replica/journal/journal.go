// Package journal keeps the writes that a box has accepted for a space until raft has settled them.
package journal

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path"
	"slices"
	"sync"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/vfs"
)

var (
	// ErrDamaged says that a part that was once confirmed can be read in no
	// copy. The files are left as they are, for the caller to keep aside.
	ErrDamaged = errors.New("journal is damaged")
	// ErrDiskFull says that the disk is full: the write was not accepted. What was accepted before is unharmed.
	ErrDiskFull = errors.New("disk is full")
	// ErrStopped says that the disk failed or did not confirm what was written.
	// Nothing more is accepted until the journal is opened anew.
	ErrStopped = errors.New("journal is stopped")
	// ErrClosed says that the journal was closed.
	ErrClosed = errors.New("journal is closed")
)

// Journal is the journal of one space. All methods are safe for concurrent use.
// Two must not have the same file open.
//
// A write stands in the file from Append to Resolve. A crash may undo a Resolve,
// never an Append: a write that comes back is offered again, and its ID makes that harmless.
type Journal struct {
	repaired bool

	// fileLock holds one token: who takes it may write to the file, and owns what
	// follows. It is taken before mu. (A mutex would do, but hide waiting from synctest.)
	fileLock chan struct{}
	file     *journalFile
	closed   bool

	mu                 sync.Mutex   // guards what follows
	nextGroup          *commitGroup // what the next commit writes; nil when nothing waits
	nextPosition       uint64       // place of the next write
	positionByID       map[catalog.WriteID]uint64
	writes             map[uint64]catalog.Write // by place; Invariant: all are on disk
	unrecordedResolved []catalog.WriteID        // not yet said in the file
}

// commitGroup is the writes of callers who wait for the same commit.
type commitGroup struct {
	writes        []catalog.Write
	encodedWrites [][]byte
	done          bool // err is final; guarded by turn
	err           error
}

// maxDeferredResolves is how many settled writes may wait for the next Append to be told
// to the file, while others are not settled.
const maxDeferredResolves = 64

func newJournal() *Journal {
	return &Journal{fileLock: make(chan struct{}, 1), positionByID: map[catalog.WriteID]uint64{}, writes: map[uint64]catalog.Write{}}
}

// Open opens a journal, or makes an empty one, with its directories; slog.Default when logger is nil. What one copy
// lacks it gets from the others; ErrDamaged when none has it. A full disk does not keep it from opening.
func Open(fsys vfs.FS, paths Paths, logger *slog.Logger) (*Journal, error) {
	j := newJournal()
	if err := j.loadFromDisk(fsys, paths, cmp.Or(logger, slog.Default())); err != nil {
		return nil, fmt.Errorf("open journal: %w", err)
	}
	if err := j.syncAfterOpen(); err != nil && !vfs.IsDiskFull(err) {
		return nil, fmt.Errorf("open journal: %w", errors.Join(err, j.file.close()))
	}
	return j, nil
}

func (j *Journal) loadFromDisk(fsys vfs.FS, paths Paths, logger *slog.Logger) error {
	for _, p := range paths {
		if err := fsys.MkdirAll(path.Dir(p)); err != nil {
			return err
		}
	}
	ss, err := scanAllCopies(fsys, paths)
	if err != nil {
		return err
	}
	recovered, err := ss.recoverWrites()
	if err != nil {
		return err
	}
	for _, w := range recovered.Writes {
		j.add(w)
	}
	if j.repaired = ss.hasDamagedCopy(); ss.anyExists() && !ss.identicalAndClean() {
		logger.Info("journal is written anew", "path", paths[0], "harmed", j.repaired)
	}
	j.file, err = openJournalFile(fsys, paths, ss)
	return err
}

// WasRepaired reports whether Open found damage that cost nothing. What a power cut leaves is none.
func (j *Journal) WasRepaired() bool { return j.repaired }

// syncAfterOpen makes durable what a killed program may have left unsynced.
func (j *Journal) syncAfterOpen() error {
	if err := j.file.rewriteIfNeeded(j.Pending); err != nil {
		return err
	}
	return j.file.sync()
}

// replayRecord takes in one record of the file, and returns the write that it is about.
func (j *Journal) replayRecord(r record) (none catalog.WriteID, _ error) {
	switch r.kind {
	case recordKindWrite:
		w, err := catalog.DecodeWrite(r.body)
		if err != nil {
			return none, fmt.Errorf("%w: %w", ErrDamaged, err)
		}
		j.add(w)
		return w.ID, nil
	case recordKindResolved:
		id, err := decodeWriteID(r.body)
		if err != nil {
			return none, fmt.Errorf("%w: %w", ErrDamaged, err)
		}
		j.remove(id)
		return id, nil
	}
	return none, fmt.Errorf("%w: record of kind %d", ErrDamaged, r.kind)
}

// add takes a write that is on disk. One that is there already keeps its place.
func (j *Journal) add(w catalog.Write) {
	if _, ok := j.positionByID[w.ID]; ok {
		return
	}
	j.positionByID[w.ID], j.writes[j.nextPosition] = j.nextPosition, w
	j.nextPosition++
}

// remove reports whether the write was there.
func (j *Journal) remove(id catalog.WriteID) bool {
	position, ok := j.positionByID[id]
	if ok {
		delete(j.writes, position)
		delete(j.positionByID, id)
	}
	return ok
}

// Append accepts the writes, all or none, in their order; on return they are on disk. Concurrent
// callers share the syncs. A write that is in the journal already stays where it is.
func (j *Journal) Append(ws ...catalog.Write) error {
	if len(ws) == 0 {
		return nil
	}
	bodies := make([][]byte, len(ws))
	for i, w := range ws {
		var err error
		if bodies[i], err = catalog.EncodeWrite(w); err != nil {
			return fmt.Errorf("append to journal: %w", err)
		}
	}
	g := j.joinNextGroup(ws, bodies)
	j.fileLock <- struct{}{}
	defer j.unlockFile()
	if !g.done {
		j.commit(g)
	}
	if g.err != nil {
		return fmt.Errorf("append to journal: %w", g.err)
	}
	return nil
}

func (j *Journal) unlockFile() { <-j.fileLock }

// joinNextGroup adds to the group that the next commit writes.
func (j *Journal) joinNextGroup(ws []catalog.Write, bodies [][]byte) *commitGroup {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.nextGroup == nil {
		j.nextGroup = &commitGroup{}
	}
	g := j.nextGroup
	g.writes = append(g.writes, ws...)
	g.encodedWrites = append(g.encodedWrites, bodies...)
	return g
}

// commit writes the gathered group, which is g. Callers hold turn.
func (j *Journal) commit(g *commitGroup) {
	j.mu.Lock()
	j.nextGroup = nil // who comes now waits for the next commit
	resolved := j.unrecordedResolved
	j.mu.Unlock()

	g.done, g.err = true, j.writeAndSync(resolved, g.encodedWrites)
	if g.err != nil {
		return
	}
	j.file.writeSeal(g.writes)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.unrecordedResolved = j.unrecordedResolved[len(resolved):]
	for _, w := range g.writes {
		j.add(w)
	}
}

// writeAndSync writes and syncs. Callers hold turn.
func (j *Journal) writeAndSync(resolved []catalog.WriteID, bodies [][]byte) error {
	if j.closed {
		return ErrClosed
	}
	if err := j.file.rewriteIfNeeded(j.Pending); err != nil {
		return err
	}
	if err := j.file.writeRecords(buildRecords(resolved, bodies)); err != nil {
		return err
	}
	return j.file.syncCopies(j.file.copies.syncedOnAppend())
}

func buildRecords(resolved []catalog.WriteID, bodies [][]byte) []record {
	records := make([]record, 0, len(resolved)+len(bodies))
	for _, id := range resolved {
		records = append(records, record{recordKindResolved, encodeWriteID(id)})
	}
	for _, b := range bodies {
		records = append(records, record{recordKindWrite, b})
	}
	return records
}

// Resolve forgets writes that are settled; IDs that are not in the journal do not
// matter. It does not wait for the disk. An error means that a later start may bring them back.
func (j *Journal) Resolve(ids ...catalog.WriteID) error {
	j.mu.Lock()
	for _, id := range ids {
		if j.remove(id) {
			j.unrecordedResolved = append(j.unrecordedResolved, id)
		}
	}
	due := len(j.unrecordedResolved) > 0 && (len(j.writes) == 0 || len(j.unrecordedResolved) >= maxDeferredResolves)
	j.mu.Unlock()
	if !due {
		return nil
	}
	select {
	case j.fileLock <- struct{}{}:
		defer j.unlockFile()
	default: // the next Append tells it, or Close
		return nil
	}
	if err := j.recordResolved(); err != nil {
		return fmt.Errorf("resolve in journal: %w", err)
	}
	return nil
}

// Sync has no later start bring back a write that is resolved.
func (j *Journal) Sync() error {
	j.fileLock <- struct{}{}
	defer j.unlockFile()
	if j.closed {
		return ErrClosed
	}
	err := j.file.rewriteIfNeeded(j.Pending)
	if err == nil {
		err = j.recordResolved()
	}
	if err == nil {
		err = j.file.sync()
	}
	if err != nil {
		return fmt.Errorf("sync journal: %w", err)
	}
	return nil
}

// recordResolved writes what is resolved, without a sync. Callers hold turn.
func (j *Journal) recordResolved() error {
	if j.closed {
		return ErrClosed
	}
	j.mu.Lock()
	resolved := j.unrecordedResolved
	j.mu.Unlock()
	if len(resolved) == 0 || j.file.needsRewrite {
		return nil // a new file will be without them
	}
	if err := j.file.writeRecords(buildRecords(resolved, nil)); err != nil {
		return err
	}
	j.mu.Lock()
	j.unrecordedResolved = j.unrecordedResolved[len(resolved):]
	j.mu.Unlock()
	return nil
}

// Pending returns the writes that are not resolved, in the order of Append.
func (j *Journal) Pending() []catalog.Write {
	j.mu.Lock()
	defer j.mu.Unlock()
	ws := make([]catalog.Write, 0, len(j.writes))
	for _, position := range slices.Sorted(maps.Keys(j.writes)) {
		ws = append(ws, j.writes[position])
	}
	return ws
}

// Len returns how many writes are not resolved.
func (j *Journal) Len() int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(j.writes)
}

// Close writes what was resolved and closes the file. Close again does nothing.
func (j *Journal) Close() error {
	j.fileLock <- struct{}{}
	defer j.unlockFile()
	if j.closed {
		return nil
	}
	err := j.recordResolved()
	if err == nil {
		err = j.file.sync()
	}
	if errors.Is(err, ErrDiskFull) || errors.Is(err, ErrStopped) {
		err = nil // only resolves are untold, and those may come back
	}
	j.closed = true
	return cmp.Or(err, j.file.close())
}

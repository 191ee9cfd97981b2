package raftlog

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"redhen/provision/ident"
)

// ErrDamaged says that something the log once acknowledged cannot be read. See DamagedError.
var ErrDamaged = errors.New("raft log damaged")

// DamagedError tells what of a log is damaged. It wraps ErrDamaged.
type DamagedError struct {
	File   string // of the segment; empty when a segment is missing
	Offset int64  // of the first bad batch or entry in it
	// Shards are those of which something may be missing, sorted; nil means that
	// it may be any. All others are whole.
	Shards []ident.ShardID
}

func (e *DamagedError) Error() string {
	if e.File == "" {
		return fmt.Sprintf("%v: a segment is missing", ErrDamaged)
	}
	return fmt.Sprintf("%v: segment %s from byte %d", ErrDamaged, e.File, e.Offset)
}

// Unwrap returns ErrDamaged.
func (e *DamagedError) Unwrap() error { return ErrDamaged }

// Open reads the log in Config.Dir, or makes an empty one, and goes on in a fresh segment. A torn tail, which was
// never acknowledged, is dropped; for damage it returns a *DamagedError and changes nothing. It creates a
// file when no spare one is left, and may find the disk full (vfs.IsDiskFull). The files belong
// to the Log until Run ends or Close; nobody else may open the directory.
func Open(cfg Config) (*Log, error) {
	if err := cfg.applyDefaultsAndValidate(); err != nil {
		return nil, err
	}
	l := &Log{
		cfg: cfg, unsyncedHardStates: map[ident.ShardID]bool{}, syncMarkerWritten: true,
		shards: map[ident.ShardID]*Storage{}, queueSignal: make(chan struct{}, 1), eraseRequests: make(chan chan<- error),
	}
	if err := l.recoverFromDisk(); err != nil {
		return nil, errors.Join(fmt.Errorf("open raft log %s: %w", cfg.Dir, err), l.closeFiles())
	}
	return l, nil
}

func (l *Log) recoverFromDisk() error {
	if err := l.cfg.FS.MkdirAll(l.cfg.Dir); err != nil {
		return err
	}
	if err := l.cfg.FS.SyncDir(l.cfg.Dir); err != nil {
		return err
	}
	if err := l.openSegmentFiles(); err != nil {
		return err
	}
	newest, err := l.findNewestSegment()
	if err != nil {
		return err
	}
	if newest == nil {
		return l.rotate(logPosition{})
	}
	if err := l.replay(newest); err != nil {
		return err
	}
	return l.rotate(newest.batches[len(newest.batches)-1].syncedPos)
}

// segmentScan is what can be read of one file.
type segmentScan struct {
	*segment
	batches      []scannedBatch // all that verify
	end          int64          // of those from the begin that follow each other
	maxSyncedPos logPosition    // the last that any header in the file states
}

type scannedBatch struct {
	batchHeader
	records    []locatedRecord
	contiguous bool // each batch before it is good
}

// scanSegment reads a file to its end, also behind bad batches.
func (l *Log) scanSegment(s *segment) (*segmentScan, error) {
	b := make([]byte, s.size)
	if n, err := s.file.ReadAt(b, 0); err != nil && (err != io.EOF || n < len(b)) {
		return nil, fmt.Errorf("read segment %s: %w", s.name, err)
	}
	sc := &segmentScan{segment: s}
	contiguous, prevCRC := s.seq > 0, s.id.initialCRC()
	for off := int64(0); off+batchHeaderSize <= int64(len(b)); {
		h, crc, ok := parseBatchHeader(b[off:])
		if ok = ok && h.offset == off; ok && h.syncedPos.isAfter(sc.maxSyncedPos) {
			sc.maxSyncedPos = h.syncedPos
		}
		var records []locatedRecord
		var end uint32
		if ok = ok && h.segmentSeq == s.seq && h.segmentID == s.id; ok {
			records, end, ok = parseBatch(b[off:], h, crc)
		}
		if !ok {
			contiguous = false
			off += pageSize
			continue
		}
		contiguous = contiguous && h.prevCRC == prevCRC
		sc.batches = append(sc.batches, scannedBatch{h, records, contiguous})
		off, prevCRC = h.endOffset(), end
		if contiguous {
			sc.end = off
		}
	}
	return sc, nil
}

// readSeqAndID reads a file's first header into the segment.
func (s *segment) readSeqAndID() error {
	var b [batchHeaderSize]byte
	if _, err := s.file.ReadAt(b[:], 0); err != nil && err != io.EOF {
		return fmt.Errorf("read segment %s: %w", s.name, err)
	}
	if h, _, ok := parseBatchHeader(b[:]); ok && h.offset == 0 {
		s.seq, s.id = h.segmentSeq, h.segmentID
	}
	return nil
}

// findNewestSegment returns the newest segment with a whole checkpoint, nil when there never was one,
// and judges whether all that any header states as synced is there. The newest becomes l.cur.
func (l *Log) findNewestSegment() (*segmentScan, error) {
	for _, s := range l.spareSegments {
		if err := s.readSeqAndID(); err != nil {
			return nil, err
		}
		l.maxSegmentSeq = max(l.maxSegmentSeq, s.seq)
	}
	newestFirst := slices.SortedFunc(slices.Values(l.spareSegments), func(a, b *segment) int { return cmp.Compare(b.seq, a.seq) })
	var newest *segmentScan
	var maxSyncedPos logPosition
	var syncedPosFile string
	for _, s := range newestFirst {
		if s.seq > 0 && newest != nil {
			continue // older: read only when it is needed
		}
		sc, err := l.scanSegment(s)
		if err != nil {
			return nil, err
		}
		if sc.maxSyncedPos.isAfter(maxSyncedPos) {
			maxSyncedPos, syncedPosFile = sc.maxSyncedPos, s.name
		}
		if sc.end > 0 {
			newest = sc
		}
	}
	switch {
	case newest == nil && maxSyncedPos == logPosition{}:
		return nil, nil
	case newest == nil:
		return nil, &DamagedError{File: syncedPosFile}
	case maxSyncedPos.segmentSeq > newest.seq: // a newer one has lost its checkpoint
		return nil, &DamagedError{File: syncedPosFile}
	case maxSyncedPos.isAfter(logPosition{newest.seq, newest.end}):
		return nil, &DamagedError{File: newest.name, Offset: newest.end, Shards: newest.referencedShards()}
	}
	newest.batches = slices.DeleteFunc(newest.batches, func(b scannedBatch) bool { return !b.contiguous })
	l.spareSegments = slices.DeleteFunc(l.spareSegments, func(s *segment) bool { return s == newest.segment })
	l.activeSegment = newest.segment
	l.activeSegment.endOffset = newest.end
	return newest, nil
}

// referencedShards returns the shards that the checkpoint and the readable batches name; nil without a checkpoint.
func (sc *segmentScan) referencedShards() []ident.ShardID {
	if sc.end == 0 {
		return nil
	}
	ids := map[ident.ShardID]bool{}
	for _, b := range sc.batches {
		for _, r := range b.records {
			ids[r.Shard] = true
		}
	}
	delete(ids, 0)
	return slices.Sorted(maps.Keys(ids))
}

// retainSegment moves a file from the spares to the old segments, unless it is there.
func (l *Log) retainSegment(s *segment) {
	if slices.Contains(l.retainedSegments, s) {
		return
	}
	l.spareSegments = slices.DeleteFunc(l.spareSegments, func(o *segment) bool { return o == s })
	l.retainedSegments = append(l.retainedSegments, s)
}

// replay builds the shards from the segments that the newest checkpoint lists, the checkpoint, and what follows it.
func (l *Log) replay(newest *segmentScan) error {
	slots := entrySlotsByShard{}
	first := newest.batches[0]
	damage, err := l.replayListedSegments(first.records, slots)
	if err != nil {
		return err
	}
	slots.addRecords(newest.segment, first.records)
	for _, r := range first.records {
		switch r.Kind {
		case kindShardRange:
			l.shardStorageLocked(r.Shard).restoreFromCheckpoint(&r.record, slots[r.Shard], damage)
		case kindHardState:
			l.shardStorageLocked(r.Shard).hardState = hardState{r.Term, r.Vote, r.Commit}
		}
	}
	if damage.DamagedError != nil {
		return damage.DamagedError
	}
	for _, b := range newest.batches[1:] {
		for _, r := range b.records {
			slot := entrySlot{segment: newest.segment, term: r.Term, recordLocation: r.recordLocation}
			if err := l.shardStorageLocked(r.Shard).applyRecord(&r.record, slot); err != nil {
				return &DamagedError{File: newest.name, Offset: b.offset, Shards: []ident.ShardID{r.Shard}}
			}
		}
	}
	if len(newest.batches) == 1 {
		return l.retainPreviousCheckpoint(first.syncedPos.segmentSeq)
	}
	return nil
}

// replayDamage is what replay finds; upto is the sequence number of the newest segment that has some.
type replayDamage struct {
	*DamagedError
	maxDamagedSeq uint64
}

// replayListedSegments reads the segments that a checkpoint lists.
func (l *Log) replayListedSegments(checkpoint []locatedRecord, slots entrySlotsByShard) (*replayDamage, error) {
	d := &replayDamage{}
	for _, r := range checkpoint {
		if r.Kind != kindSegmentRef {
			continue
		}
		s := l.findSegment(r.listsSegment)
		if s == nil {
			d.DamagedError, d.maxDamagedSeq = &DamagedError{}, r.SegmentSeq
			continue
		}
		l.retainSegment(s)
		s.endOffset = r.SegmentEnd
		sc, err := l.scanSegment(s)
		if err != nil {
			return nil, err
		}
		if sc.end < r.SegmentEnd {
			d.DamagedError, d.maxDamagedSeq = &DamagedError{File: s.name, Offset: sc.end}, r.SegmentSeq
		}
		for _, b := range sc.batches {
			if b.endOffset() <= r.SegmentEnd {
				slots.addRecords(s, b.records)
			}
		}
	}
	return d, nil
}

// retainPreviousCheckpoint keeps the segments of the checkpoint before the newest out of use until
// the next one is synced: the newest, when nothing follows its checkpoint, was perhaps never synced itself.
func (l *Log) retainPreviousCheckpoint(seq uint64) error {
	previous := l.findSegment(func(s *segment) bool { return s.seq == seq && seq > 0 })
	if previous == nil {
		return nil
	}
	sc, err := l.scanSegment(previous)
	if err != nil || sc.end == 0 {
		return err
	}
	l.retainSegment(previous)
	for _, r := range sc.batches[0].records {
		if s := l.findSegment(r.listsSegment); s != nil {
			l.retainSegment(s)
		}
	}
	return nil
}

// findSegment returns an old or spare segment; nil when there is none.
func (l *Log) findSegment(match func(*segment) bool) *segment {
	for s := range l.allSegments() {
		if s != l.activeSegment && match(s) {
			return s
		}
	}
	return nil
}

// listsSegment reports whether a checkpoint's record lists that segment.
func (r *record) listsSegment(s *segment) bool {
	return r.Kind == kindSegmentRef && s.seq == r.SegmentSeq && s.id == r.SegmentID
}

// entrySlotsByShard says for each index of each shard where it was written last.
type entrySlotsByShard map[ident.ShardID]map[uint64]entrySlot

func (p entrySlotsByShard) addRecords(seg *segment, records []locatedRecord) {
	for _, r := range records {
		if r.Kind != kindEntry && r.Kind != kindCarriedEntry {
			continue
		}
		if p[r.Shard] == nil {
			p[r.Shard] = map[uint64]entrySlot{}
		}
		p[r.Shard][r.Index] = entrySlot{segment: seg, term: r.Term, recordLocation: r.recordLocation}
	}
}

// restoreFromCheckpoint sets a shard to what a checkpoint says of it. With damage, an entry that
// was placed before the damage's end may be one that was replaced since.
func (s *Storage) restoreFromCheckpoint(r *record, slots map[uint64]entrySlot, d *replayDamage) {
	s.hasData = true
	s.baseIndex, s.baseTerm = r.Index, r.Term
	for i := r.Index + 1; i <= r.LastIndex; i++ {
		slot, ok := slots[i]
		if !ok && d.DamagedError == nil {
			d.DamagedError = &DamagedError{}
		}
		if !ok || slot.segment.seq <= d.maxDamagedSeq {
			d.addShard(s.shard)
		}
		if !ok {
			return
		}
		s.appendSlot(slot)
	}
}

func (d *replayDamage) addShard(id ident.ShardID) {
	if n := len(d.Shards); n == 0 || d.Shards[n-1] != id {
		d.Shards = append(d.Shards, id)
	}
}

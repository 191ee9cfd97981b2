package journal

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"os"

	"redhen/provision/wire"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/vfs"
)

// journalFile is a journal on disk, in all its copies. Callers hold turn.
type journalFile struct {
	fs            vfs.FS
	paths         Paths
	copies        fileCopies
	generation    uint64
	nextBatch     uint64 // of the next batch
	syncedBatches uint64 // batches known to be synced
	writeOffset   int64  // where the next batch goes
	zeroedEnd     int64  // up to here the file is written
	initialSize   int64  // end when the file was new
	needsRewrite  bool   // nothing may be appended: a new file has to be written first
	stopErr       error
}

// openJournalFile goes on behind what was scanned. Unless all copies are alike, new ones have to be written first.
func openJournalFile(fsys vfs.FS, paths Paths, ss fileScans) (f *journalFile, err error) {
	f = &journalFile{fs: fsys, paths: paths, needsRewrite: !ss.identicalAndClean()}
	if f.needsRewrite {
		return f, nil
	}
	s := ss[0]
	f.generation, f.nextBatch, f.writeOffset, f.zeroedEnd, f.initialSize = s.generation, s.contiguousBatches(), s.lastBatchEnd, s.fileSize, blockSize
	f.copies, err = paths.openAll(fsys, os.O_RDWR)
	return f, err
}

// rewriteIfNeeded makes the file fit for append: not stale, and not long and mostly resolved. writes returns
// what a new file has to hold.
func (f *journalFile) rewriteIfNeeded(writes func() []catalog.Write) error {
	oversized := f.writeOffset > minCompactionSize && f.writeOffset > 4*f.initialSize
	if f.stopErr != nil || !f.needsRewrite && !oversized {
		return f.stopErr
	}
	err := f.rewrite(writes())
	if vfs.IsDiskFull(err) && !f.needsRewrite {
		return nil // the old file may have room for one more
	}
	return wrapDiskFull(err)
}

// rewrite replaces the file by a new one. Until that is complete the old one stands;
// where the disk fails otherwise than by being full, the journal stops.
func (f *journalFile) rewrite(ws []catalog.Write) error {
	n := &journalFile{fs: f.fs, paths: f.paths.tempPaths(), writeOffset: blockSize}
	err := n.createWithWrites(ws)
	if err == nil {
		err = f.paths.renameTempFiles(f.fs)
	}
	if err != nil {
		n.close()
		n.paths.Remove(f.fs) // litter at worst
		return f.handleWriteError(err)
	}
	f.close() // nothing in it is needed
	n.paths, n.initialSize = f.paths, n.writeOffset
	*f = *n
	f.writeSeal(ws)
	return f.stopErr
}

// createWithWrites makes the file, with the writes in batches of a bearable size, synced.
func (f *journalFile) createWithWrites(ws []catalog.Write) error {
	if err := f.create(); err != nil {
		return err
	}
	var records []record
	size := 0
	for i, w := range ws {
		b, err := wire.Marshal(w) // EncodeWrite might refuse what an older version accepted
		if err != nil {
			return err
		}
		records, size = append(records, record{recordKindWrite, b}), size+len(b)
		if size < rewriteBatchBytes && i < len(ws)-1 {
			continue
		}
		if err := f.writeRecords(records); err != nil {
			return err
		}
		records, size = records[:0], 0
	}
	return f.sync()
}

func (f *journalFile) create() error {
	var id [8]byte
	rand.Read(id[:])
	f.generation = binary.BigEndian.Uint64(id[:])
	files, err := f.paths.openAll(f.fs, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	f.copies = files
	return f.copies.WriteAllAt(padToBlock(appendFileHeader(nil, f.generation)), 0)
}

// writeRecords writes a batch, not yet synced.
func (f *journalFile) writeRecords(records []record) error {
	if f.stopErr != nil {
		return f.stopErr
	}
	t := batch{f.generation, f.nextBatch, f.syncedBatches, appendRecords(nil, records)}
	if len(t.records) > maxBatchBytes {
		return fmt.Errorf("%d bytes at once: %w", len(t.records), wire.ErrTooLarge)
	}
	return f.writeBatch(appendBatch(nil, t))
}

// writeSeal says behind writes that they are synced. They are so without it: a disk that fails here refuses the next ones.
func (f *journalFile) writeSeal(ws []catalog.Write) {
	// mutant: a journal without seals
	if len(ws) > 0 {
		_ = f.writeBatch(appendReceipts(appendBatch(nil, batch{f.generation, f.nextBatch, f.syncedBatches, nil}), ws))
	}
}

// writeBatch writes the next batch.
func (f *journalFile) writeBatch(b []byte) error {
	if err := f.writeAtEnd(padToBlock(b)); err != nil {
		return f.handleWriteError(err)
	}
	f.nextBatch++
	return nil
}

// writeAtEnd writes b at the end, with zeros behind it when there are none ahead.
func (f *journalFile) writeAtEnd(b []byte) error {
	end := f.writeOffset + int64(len(b))
	if end > f.zeroedEnd {
		err := f.copies.WriteAllAt(append(b[:len(b):len(b)], make([]byte, zeroAheadSize)...), f.writeOffset)
		if err == nil {
			f.writeOffset, f.zeroedEnd = end, end+zeroAheadSize
		}
		if !vfs.IsDiskFull(err) { // full with zeros may not be full without
			return err
		}
	}
	err := f.copies.WriteAllAt(b, f.writeOffset)
	if err == nil {
		f.writeOffset, f.zeroedEnd = end, max(f.zeroedEnd, end)
	}
	return err
}

// sync makes every batch durable, in all copies.
func (f *journalFile) sync() error { return f.syncCopies(f.copies) }

func (f *journalFile) syncCopies(cs fileCopies) error {
	if f.stopErr != nil || f.copies == nil {
		return f.stopErr
	}
	// mutant: skip the fsync of the journal
	if err := cs.Sync(); err != nil {
		return f.stop(err)
	}
	f.syncedBatches = f.nextBatch
	return nil
}

// handleWriteError judges the error of a write. A full disk may have room again; what was
// written in part is cut off, lest it be read one day. After any other error nothing is known.
func (f *journalFile) handleWriteError(err error) error {
	if !vfs.IsDiskFull(err) {
		return f.stop(err)
	}
	if f.copies != nil && !f.needsRewrite {
		if err := f.copies.Truncate(f.writeOffset); err != nil {
			return f.stop(err)
		}
		f.zeroedEnd = f.writeOffset
	}
	return wrapDiskFull(err)
}

func (f *journalFile) stop(err error) error {
	f.stopErr = fmt.Errorf("%w: %w", ErrStopped, err)
	return f.stopErr
}

func (f *journalFile) close() error { return f.copies.Close() }

func wrapDiskFull(err error) error {
	if vfs.IsDiskFull(err) && !errors.Is(err, ErrDiskFull) {
		return fmt.Errorf("%w: %w", ErrDiskFull, err)
	}
	return err
}

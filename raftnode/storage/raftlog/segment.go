package raftlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"redhen/provision/statedir"
	"redhen/raftnode/storage/vfs"
)

const (
	segmentFileSuffix = statedir.SuffixLogSegment
	maxSpareSegments  = 3 // excess spare segments are deleted
)

// segment is one file of the log. It has a sequence number once it has been put into use.
type segment struct {
	name string // file name without the directory
	file vfs.File
	size int64
	seq  uint64
	id   segmentID

	endOffset int64  // offset at which the next batch starts
	lastCRC   uint32 // last CRC written; it seeds the CRC of the next batch
	liveBytes int64  // total size of the entries here that are still in a shard's log; guarded by Log.mu
}

func (l *Log) segmentPath(name string) string { return path.Join(l.cfg.Dir, name) }

// allocateSegment takes a spare segment, creating one if necessary, and assigns it a new sequence
// number and ID. Neither is stored on disk until the first batch is written.
func (l *Log) allocateSegment() (*segment, error) {
	if len(l.spareSegments) == 0 {
		if err := l.createSpareSegment(); err != nil {
			return nil, wrapDiskFull(err)
		}
	}
	// Prefer a spare file that has never been used. Open cannot tell such a file from a segment
	// whose first header is corrupt, and so has to read it in full at every start. Using the file
	// ends that cost.
	at := max(0, slices.IndexFunc(l.spareSegments, func(s *segment) bool { return s.seq == 0 }))
	s := l.spareSegments[at]
	if err := l.resizeSpare(s); err != nil {
		return nil, wrapDiskFull(err)
	}
	var id [8]byte
	if _, err := io.ReadFull(l.cfg.Rand, id[:]); err != nil {
		return nil, fmt.Errorf("generate segment ID: %w", err)
	}
	l.spareSegments = slices.Delete(l.spareSegments, at, at+1)
	l.maxSegmentSeq++
	s.seq, s.id, s.endOffset = l.maxSegmentSeq, segmentID(binary.LittleEndian.Uint64(id[:])), 0
	s.lastCRC = s.id.initialCRC()
	return s, nil
}

// resizeSpare resizes a spare file to the configured segment size. A file that a crash left too
// short is filled with zeros. A file that grew to hold a large batch is truncated.
func (l *Log) resizeSpare(s *segment) (err error) {
	switch want := l.cfg.SegmentBytes; {
	case s.size > want:
		err = s.file.Truncate(want)
	case s.size < want:
		err = fillZeros(s.file, want)
	default:
		return nil
	}
	if err == nil {
		err = s.file.Sync()
	}
	if err != nil {
		return fmt.Errorf("prepare raft log segment %s: %w", s.name, err)
	}
	s.size = l.cfg.SegmentBytes
	return nil
}

// fillZeros writes size zero bytes to the start of f. It writes real zeros instead of
// preallocating, because the first write to preallocated space would also need an update of the
// file system's metadata.
func fillZeros(f vfs.File, size int64) error { return fillZerosFrom(f, 0, size) }

func fillZerosFrom(f vfs.File, from, size int64) error {
	zeros := make([]byte, min(size-from, 1<<20))
	for off := from; off < size; off += int64(len(zeros)) {
		if _, err := f.WriteAt(zeros[:min(int64(len(zeros)), size-off)], off); err != nil {
			return err
		}
	}
	return nil
}

// growSegment extends s to at least size bytes, for a batch that is larger than a segment.
// Extending the file in advance ensures that the disk cannot fill up in the middle of writing the
// batch.
func (l *Log) growSegment(s *segment, size int64) error {
	if size <= s.size {
		return nil
	}
	err := fillZerosFrom(s.file, s.size, size)
	if err == nil {
		err = s.file.Sync()
	}
	if vfs.IsDiskFull(err) {
		return wrapDiskFull(errors.Join(err, s.file.Truncate(s.size)))
	}
	if err == nil {
		s.size = size
	}
	return err
}

// wrapDiskFull wraps err in a diskFullError if err reports a full disk. The wrapper tells callers
// that the log was not modified.
func wrapDiskFull(err error) error {
	if vfs.IsDiskFull(err) {
		return diskFullError{err}
	}
	return err
}

// checkFreeSpace returns an error that wraps ENOSPC if the disk is known to have no space for
// another segment.
func (l *Log) checkFreeSpace() error {
	if l.cfg.FreeSpace == nil {
		return nil
	}
	if free, err := l.cfg.FreeSpace(); err == nil && free < l.cfg.SegmentBytes {
		return fmt.Errorf("%d bytes free: %w", free, syscall.ENOSPC)
	}
	return nil
}

// createSpareSegment creates a spare segment file that is filled with zeros. If the disk is full,
// it leaves no file behind.
func (l *Log) createSpareSegment() error {
	if err := l.checkFreeSpace(); err != nil {
		return fmt.Errorf("create raft log segment: %w", err)
	}
	l.maxFileNumber++
	name := fmt.Sprintf("%08d%s", l.maxFileNumber, segmentFileSuffix)
	f, err := l.cfg.FS.OpenFile(l.segmentPath(name), os.O_RDWR|os.O_CREATE|os.O_EXCL)
	if err != nil {
		return fmt.Errorf("create raft log segment: %w", err)
	}
	s := &segment{name: name, file: f}
	if err = l.resizeSpare(s); err == nil {
		err = l.cfg.FS.SyncDir(l.cfg.Dir)
	}
	if err != nil {
		return errors.Join(err, f.Close(), l.cfg.FS.Remove(l.segmentPath(name)))
	}
	l.spareSegments = append(l.spareSegments, s)
	return nil
}

// maintainSpareSegments creates spare segments until there are n or the disk is full. It deletes
// spare segments in excess of maxSpareSegments.
func (l *Log) maintainSpareSegments(n int) error {
	for len(l.spareSegments) < n {
		if err := l.createSpareSegment(); vfs.IsDiskFull(err) {
			l.cfg.Logger.Warn("no free space for a spare raft log segment", "err", err)
			break
		} else if err != nil {
			return err
		}
	}
	for len(l.spareSegments) > maxSpareSegments {
		s := l.spareSegments[len(l.spareSegments)-1]
		l.spareSegments = l.spareSegments[:len(l.spareSegments)-1]
		if err := errors.Join(s.file.Close(), l.cfg.FS.Remove(l.segmentPath(s.name))); err != nil {
			return fmt.Errorf("remove raft log segment: %w", err)
		}
	}
	return nil
}

// openSegmentFiles opens all segment files in name order and adds them to the spare segments.
func (l *Log) openSegmentFiles() error {
	names, err := l.cfg.FS.ReadDir(l.cfg.Dir)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(slices.Values(names)) {
		var n int
		if _, err := fmt.Sscanf(name, "%d", &n); err != nil || !strings.HasSuffix(name, segmentFileSuffix) {
			continue
		}
		l.maxFileNumber = max(l.maxFileNumber, n)
		f, err := l.cfg.FS.OpenFile(l.segmentPath(name), os.O_RDWR)
		if err != nil {
			return err
		}
		s := &segment{name: name, file: f}
		l.spareSegments = append(l.spareSegments, s)
		if s.size, err = f.Size(); err != nil {
			return err
		}
	}
	return nil
}

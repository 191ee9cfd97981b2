package raftlog

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
)

// eraseBlockSize is how many bytes are overwritten between two looks at the queue of writes.
const eraseBlockSize = 1 << 20

// Erase overwrites all entries that were compacted before the call, so that the files no longer
// contain them. Writes go on meanwhile. It needs Run.
func (l *Log) Erase(ctx context.Context) error {
	done := make(chan error, 1)
	select {
	case l.eraseRequests <- done:
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// eraseSegments overwrites each segment that exists now. One that is in use first has its live entries
// carried into a segment that was overwritten before. It returns the errors that stop the log;
// the caller of Erase is also told of a lack of room.
func (l *Log) eraseSegments(ctx context.Context, done chan<- error) (err error) {
	defer func() {
		done <- cmp.Or(err, ctx.Err())
		if _, full := errors.AsType[diskFullError](err); full {
			err = nil
		}
	}()
	remaining := slices.Collect(l.allSegments())
	for ctx.Err() == nil {
		existing := slices.Collect(l.allSegments()) // a rotation removes spares that are too many
		if remaining = slices.DeleteFunc(remaining, func(s *segment) bool { return !slices.Contains(existing, s) }); len(remaining) == 0 {
			break
		}
		i := slices.IndexFunc(remaining, func(s *segment) bool { return slices.Contains(l.spareSegments, s) })
		if i < 0 {
			if err := l.evictSegment(remaining[0]); err != nil {
				return err
			}
			continue
		}
		complete, err := l.zeroSegment(ctx, remaining[i])
		if err != nil {
			return err
		}
		if complete {
			remaining = slices.Delete(remaining, i, i+1)
		}
	}
	return nil
}

// evictSegment makes a segment a spare. The new checkpoint is then stated as synced: without the older
// segments, damage to it must not look like a torn tail.
func (l *Log) evictSegment(s *segment) error {
	l.evictingSegment = s
	defer func() { l.evictingSegment = nil }()
	if err := l.rotate(logPosition{l.activeSegment.seq, l.activeSegment.endOffset}); err != nil {
		return err
	}
	l.syncMarkerWritten = false
	return l.writeSyncMarker()
}

// zeroSegment fills a spare segment with zeros, and reports false if it went back into use meanwhile.
// It writes only where there is something else, to spare the card.
func (l *Log) zeroSegment(ctx context.Context, s *segment) (complete bool, _ error) {
	zeros, read := make([]byte, eraseBlockSize), make([]byte, eraseBlockSize)
	seq := s.seq
	for off := int64(0); off < s.size; off += eraseBlockSize {
		if err := l.drainQueue(ctx); err != nil || s.seq != seq || !slices.Contains(l.spareSegments, s) || ctx.Err() != nil {
			return false, err
		}
		n := min(eraseBlockSize, s.size-off)
		if _, err := s.file.ReadAt(read[:n], off); err == nil && bytes.Equal(read[:n], zeros[:n]) {
			continue
		}
		_, err := s.file.WriteAt(zeros[:n], off)
		if err = cmp.Or(err, s.file.Sync()); err != nil {
			return false, wrapDiskFull(fmt.Errorf("erase raft log: %w", err))
		}
	}
	s.seq = 0
	return true, nil
}

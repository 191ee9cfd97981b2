package raftlog

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
)

// eraseStep is how many bytes are overwritten between two looks at the queue of writes.
const eraseStep = 1 << 20

// Erase overwrites all entries that were compacted before the call, so that the files no longer
// contain them. Writes go on meanwhile. It needs Run.
func (l *Log) Erase(ctx context.Context) error {
	done := make(chan error, 1)
	select {
	case l.erasures <- done:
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

// erase overwrites each segment that exists now. One that is in use first has its live entries
// carried into a segment that was overwritten before. It returns the errors that stop the log;
// the caller of Erase is also told of a lack of room.
func (l *Log) erase(ctx context.Context, done chan<- error) (err error) {
	defer func() {
		done <- cmp.Or(err, ctx.Err())
		if _, full := errors.AsType[noRoom](err); full {
			err = nil
		}
	}()
	dirty := slices.Collect(l.segments())
	for ctx.Err() == nil {
		existing := slices.Collect(l.segments()) // a rotation removes spares that are too many
		if dirty = slices.DeleteFunc(dirty, func(s *segment) bool { return !slices.Contains(existing, s) }); len(dirty) == 0 {
			break
		}
		i := slices.IndexFunc(dirty, func(s *segment) bool { return slices.Contains(l.spare, s) })
		if i < 0 {
			if err := l.evict(dirty[0]); err != nil {
				return err
			}
			continue
		}
		whole, err := l.overwrite(ctx, dirty[i])
		if err != nil {
			return err
		}
		if whole {
			dirty = slices.Delete(dirty, i, i+1)
		}
	}
	return nil
}

// evict makes a segment a spare. The new checkpoint is then stated as synced: without the older
// segments, damage to it must not look like a torn tail.
func (l *Log) evict(s *segment) error {
	l.evicting = s
	defer func() { l.evicting = nil }()
	if err := l.rotate(position{l.cur.seq, l.cur.end}); err != nil {
		return err
	}
	l.stated = false
	return l.state()
}

// overwrite fills a spare segment with zeros, and reports false if it went back into use meanwhile.
// It writes only where there is something else, to spare the card.
func (l *Log) overwrite(ctx context.Context, s *segment) (whole bool, _ error) {
	zeros, read := make([]byte, eraseStep), make([]byte, eraseStep)
	seq := s.seq
	for off := int64(0); off < s.size; off += eraseStep {
		if err := l.drain(ctx); err != nil || s.seq != seq || !slices.Contains(l.spare, s) || ctx.Err() != nil {
			return false, err
		}
		n := min(eraseStep, s.size-off)
		if _, err := s.file.ReadAt(read[:n], off); err == nil && bytes.Equal(read[:n], zeros[:n]) {
			continue
		}
		_, err := s.file.WriteAt(zeros[:n], off)
		if err = cmp.Or(err, s.file.Sync()); err != nil {
			return false, asNoRoom(fmt.Errorf("erase raft log: %w", err))
		}
	}
	s.seq = 0
	return true, nil
}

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

// file is a journal on disk, in all its copies. Callers hold turn.
type file struct {
	fs         vfs.FS
	paths      Paths
	f          copies
	generation uint64
	number     uint64 // of the next batch
	synced     uint64 // batches known to be synced
	end        int64  // where the next batch goes
	zeros      int64  // up to here the file is written
	fresh      int64  // end when the file was new
	stale      bool   // nothing may be appended: a new file has to be written first
	stopped    error
}

// openFile goes on behind what was scanned. Unless all copies are alike, new ones have to be written first.
func openFile(fsys vfs.FS, paths Paths, ss scans) (f *file, err error) {
	f = &file{fs: fsys, paths: paths, stale: !ss.alike()}
	if f.stale {
		return f, nil
	}
	s := ss[0]
	f.generation, f.number, f.end, f.zeros, f.fresh = s.generation, s.unbroken(), s.end, s.size, block
	f.f, err = paths.open(fsys, os.O_RDWR)
	return f, err
}

// prepare makes the file fit for append: not stale, and not long and mostly resolved. writes returns
// what a new file has to hold.
func (f *file) prepare(writes func() []catalog.Write) error {
	long := f.end > slack && f.end > 4*f.fresh
	if f.stopped != nil || !f.stale && !long {
		return f.stopped
	}
	err := f.renew(writes())
	if vfs.ErrFull(err) && !f.stale {
		return nil // the old file may have room for one more
	}
	return asFull(err)
}

// renew replaces the file by a new one. Until that is complete the old one stands;
// where the disk fails otherwise than by being full, the journal stops.
func (f *file) renew(ws []catalog.Write) error {
	n := &file{fs: f.fs, paths: f.paths.fresh(), end: block}
	err := n.fill(ws)
	if err == nil {
		err = f.paths.replace(f.fs)
	}
	if err != nil {
		n.close()
		n.paths.Remove(f.fs) // litter at worst
		return f.fail(err)
	}
	f.close() // nothing in it is needed
	n.paths, n.fresh = f.paths, n.end
	*f = *n
	f.seal(ws)
	return f.stopped
}

// fill makes the file, with the writes in batches of a bearable size, synced.
func (f *file) fill(ws []catalog.Write) error {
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
		records, size = append(records, record{kindWrite, b}), size+len(b)
		if size < copySize && i < len(ws)-1 {
			continue
		}
		if err := f.append(records); err != nil {
			return err
		}
		records, size = records[:0], 0
	}
	return f.sync()
}

func (f *file) create() error {
	var id [8]byte
	rand.Read(id[:])
	f.generation = binary.BigEndian.Uint64(id[:])
	fresh, err := f.paths.open(f.fs, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	f.f = fresh
	return f.f.Put(padBlock(appendHead(nil, f.generation)), 0)
}

// append writes a batch, not yet synced.
func (f *file) append(records []record) error {
	if f.stopped != nil {
		return f.stopped
	}
	t := batch{f.generation, f.number, f.synced, appendRecords(nil, records)}
	if len(t.records) > maxRecords {
		return fmt.Errorf("%d bytes at once: %w", len(t.records), wire.ErrTooLarge)
	}
	return f.put(appendBatch(nil, t))
}

// seal says behind writes that they are synced. They are so without it: a disk that fails here refuses the next ones.
func (f *file) seal(ws []catalog.Write) {
	// mutant: a journal without seals
	if len(ws) > 0 {
		_ = f.put(appendReceipts(appendBatch(nil, batch{f.generation, f.number, f.synced, nil}), ws))
	}
}

// put writes the next batch.
func (f *file) put(b []byte) error {
	if err := f.write(padBlock(b)); err != nil {
		return f.fail(err)
	}
	f.number++
	return nil
}

// write writes b at the end, with zeros behind it when there are none ahead.
func (f *file) write(b []byte) error {
	end := f.end + int64(len(b))
	if end > f.zeros {
		err := f.f.Put(append(b[:len(b):len(b)], make([]byte, ahead)...), f.end)
		if err == nil {
			f.end, f.zeros = end, end+ahead
		}
		if !vfs.ErrFull(err) { // full with zeros may not be full without
			return err
		}
	}
	err := f.f.Put(b, f.end)
	if err == nil {
		f.end, f.zeros = end, max(f.zeros, end)
	}
	return err
}

// sync makes every batch durable, in all copies.
func (f *file) sync() error { return f.syncOnly(f.f) }

func (f *file) syncOnly(cs copies) error {
	if f.stopped != nil || f.f == nil {
		return f.stopped
	}
	// mutant: skip the fsync of the journal
	if err := cs.Sync(); err != nil {
		return f.stop(err)
	}
	f.synced = f.number
	return nil
}

// fail judges the error of a write. A full disk may have room again; what was
// written in part is cut off, lest it be read one day. After any other error nothing is known.
func (f *file) fail(err error) error {
	if !vfs.ErrFull(err) {
		return f.stop(err)
	}
	if f.f != nil && !f.stale {
		if err := f.f.Truncate(f.end); err != nil {
			return f.stop(err)
		}
		f.zeros = f.end
	}
	return asFull(err)
}

func (f *file) stop(err error) error {
	f.stopped = fmt.Errorf("%w: %w", ErrStopped, err)
	return f.stopped
}

func (f *file) close() error { return f.f.Close() }

func asFull(err error) error {
	if vfs.ErrFull(err) && !errors.Is(err, ErrFull) {
		return fmt.Errorf("%w: %w", ErrFull, err)
	}
	return err
}

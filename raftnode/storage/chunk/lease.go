package chunk

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"iter"
	"maps"
	"os"
	"path"
	"slices"
	"time"

	"redhen/provision/statedir"
	"redhen/raftnode/storage/vfs"
)

// Lease promises to keep the chunks until the given time, in milliseconds since
// the Unix epoch, and reports which of them are here and on disk. The others are
// promised too, should they come. On return the promise is on disk; a lease only ever gets longer.
func (s *Store) Lease(hs []Hash, until int64) (have []bool, err error) {
	return s.LeaseToHolder(AllHolders, hs, until)
}

// LeaseToHolder is Lease for somebody who can be asked whether he still relies on it; see Watch.
func (s *Store) LeaseToHolder(holder HolderSet, hs []Hash, until int64) (have []bool, err error) {
	if s.stopped.Load() {
		return nil, fmt.Errorf("lease chunks: %w", ErrStopped)
	}
	if err := s.MarkInUse(hs...); err != nil {
		return nil, fmt.Errorf("lease chunks: %w", err)
	}
	if err := s.recordLease(holder, hs, until); err != nil {
		return nil, fmt.Errorf("lease chunks: %w", wrapDiskFull(err))
	}
	have = make([]bool, len(hs))
	for i, h := range hs {
		if have[i] = s.Has(h); !have[i] {
			continue
		}
		if err := s.syncPrefixDir(s.prefixDirOf(h)); err != nil {
			return nil, fmt.Errorf("lease chunks: %w", err)
		}
	}
	return have, nil
}

func (s *Store) recordLease(holder HolderSet, hs []Hash, until int64) error {
	s.leaseMu.Lock()
	defer s.leaseMu.Unlock()
	now := s.cfg.Now()
	holders := make([]HolderSet, len(hs))
	for i, h := range hs {
		holders[i] = s.leases.activeHolders(h, now) | holder
	}
	if err := s.leases.extend(hs, until, now); err != nil {
		return err
	}
	for i, h := range hs {
		s.leases.holdersByHash[h] = holders[i]
	}
	return nil
}

// LeaseHolders returns who has a lease of the chunk that is running.
func (s *Store) LeaseHolders(h Hash) HolderSet {
	s.leaseMu.Lock()
	defer s.leaseMu.Unlock()
	return s.leases.activeHolders(h, s.cfg.Now())
}

// IsLeased reports whether a lease of the chunk is running.
func (s *Store) IsLeased(h Hash) bool {
	s.leaseMu.Lock()
	defer s.leaseMu.Unlock()
	return s.leases.isActive(h, s.cfg.Now())
}

const (
	// leaseRecordSize is the length of one record on disk: hash, end (milliseconds since
	// the Unix epoch, big-endian), CRC-32C of both. Each record stands for itself:
	// one that is torn is passed over. The latest end of a hash counts.
	leaseRecordSize = len(Hash{}) + 8 + 4
	// leaseBlockSize is what records are padded to, in bytes. A block that was synced is never
	// written again, because a power cut may leave nonsense in one that is being written.
	leaseBlockSize = 4096
	// compactionSlackBlocks is how many blocks more than twice those that it had when it was last
	// written anew the file may have before it is written anew again.
	compactionSlackBlocks = 64
)

// maxLeaseFileSize is the size in bytes above which the file is not read: 24 million leases.
const maxLeaseFileSize = 1 << 30

// leaseTable is the file of promises. Callers of Store hold leaseMu around every method.
type leaseTable struct {
	fs            vfs.FS
	path          string
	file          vfs.File // nil after a failed write: what is in it is not known
	fileSize      int64    // of file
	compactedSize int64    // size of file when it was last written anew
	expiryByHash  map[Hash]int64
	holdersByHash map[Hash]HolderSet // not in the file
}

func openLeaseTable(cfg Config) (leaseTable, error) {
	l := leaseTable{fs: cfg.FS, path: path.Join(cfg.Dir, statedir.LeasesFile), expiryByHash: map[Hash]int64{}, holdersByHash: map[Hash]HolderSet{}}
	b, err := readFile(l.fs, l.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		cfg.Logger.Warn("leases unreadable", "err", err) // what they kept still has the week of all garbage
	}
	bad := l.loadRecords(b)
	if bad > 0 {
		cfg.Logger.Warn("lease records unreadable", "records", bad)
	}
	// What a killed program had written may not be synced; a new file is. On a full
	// disk chunks can still be read: then the next lease writes the file, or is refused.
	if err := l.rewrite(cfg.Now()); err != nil && !vfs.IsDiskFull(err) {
		return leaseTable{}, err
	}
	return l, nil
}

// loadRecords takes in the records of the file and returns how many are bad.
func (l *leaseTable) loadRecords(b []byte) (bad int) {
	for rec := range splitLeaseRecords(b) {
		if h, expiry, ok := parseLeaseRecord(rec); ok {
			l.expiryByHash[h] = max(l.expiryByHash[h], expiry)
		} else {
			bad++
		}
	}
	return bad
}

// splitLeaseRecords cuts a file into its records, without the padding.
func splitLeaseRecords(b []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for block := range slices.Chunk(b, leaseBlockSize) {
			for rec := range slices.Chunk(block, leaseRecordSize) {
				padding := !slices.ContainsFunc(rec, func(b byte) bool { return b != 0 })
				if !padding && !yield(rec) {
					return
				}
			}
		}
	}
}

// isActive reports whether a lease of h runs.
func (l *leaseTable) isActive(h Hash, now time.Time) bool { return l.expiryByHash[h] > now.UnixMilli() }

func (l *leaseTable) activeHolders(h Hash, now time.Time) HolderSet {
	if !l.isActive(h, now) {
		return 0
	}
	return cmp.Or(l.holdersByHash[h], AllHolders)
}

// extend makes the leases of hs end at until, or later where they already do.
func (l *leaseTable) extend(hs []Hash, until int64, now time.Time) error {
	var longer []Hash
	for _, h := range hs {
		if l.expiryByHash[h] < until {
			longer = append(longer, h)
		}
	}
	if len(longer) == 0 && l.file != nil {
		return nil
	}
	if err := l.appendRecords(longer, until, now); err != nil {
		return err
	}
	for _, h := range longer {
		l.expiryByHash[h] = until
	}
	return nil
}

func (l *leaseTable) appendRecords(hs []Hash, until int64, now time.Time) error {
	var b []byte
	for _, h := range hs {
		b = appendLeaseRecord(b, h, until)
	}
	b = padToBlock(b)
	if l.file == nil || l.fileSize+int64(len(b)) > 2*l.compactedSize+compactionSlackBlocks*leaseBlockSize {
		if err := l.rewrite(now); err != nil {
			return err
		}
	}
	if err := writeAndSync(l.file, b, l.fileSize); err != nil {
		return errors.Join(err, l.close())
	}
	l.fileSize += int64(len(b))
	return nil
}

// rewrite replaces the file by one that has only the leases in force.
func (l *leaseTable) rewrite(now time.Time) error {
	if err := l.close(); err != nil {
		return err
	}
	maps.DeleteFunc(l.expiryByHash, func(_ Hash, expiry int64) bool { return expiry <= now.UnixMilli() })
	maps.DeleteFunc(l.holdersByHash, func(h Hash, _ HolderSet) bool { return l.expiryByHash[h] == 0 })
	var b []byte
	for _, h := range slices.SortedFunc(maps.Keys(l.expiryByHash), Hash.Compare) {
		b = appendLeaseRecord(b, h, l.expiryByHash[h])
	}
	b = padToBlock(b)
	f, err := replaceFile(l.fs, l.path, b)
	if err != nil {
		return err
	}
	l.file, l.fileSize, l.compactedSize = f, int64(len(b)), int64(len(b))
	return nil
}

func (l *leaseTable) close() error {
	if l.file == nil {
		return nil
	}
	err := l.file.Close()
	l.file = nil
	return err
}

// appendLeaseRecord appends a record, in a new block when it does not fit into the last.
func appendLeaseRecord(b []byte, h Hash, expiry int64) []byte {
	if len(b)%leaseBlockSize+leaseRecordSize > leaseBlockSize {
		b = padToBlock(b)
	}
	start := len(b)
	b = append(b, h[:]...)
	b = binary.BigEndian.AppendUint64(b, uint64(expiry))
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b[start:], crc32.MakeTable(crc32.Castagnoli)))
}

// padToBlock fills the last block with zeros.
func padToBlock(b []byte) []byte {
	if rest := len(b) % leaseBlockSize; rest > 0 {
		b = append(b, make([]byte, leaseBlockSize-rest)...)
	}
	return b
}

func parseLeaseRecord(b []byte) (h Hash, expiry int64, ok bool) {
	if len(b) != leaseRecordSize {
		return h, 0, false
	}
	n := copy(h[:], b)
	expiry = int64(binary.BigEndian.Uint64(b[n:]))
	return h, expiry, binary.BigEndian.Uint32(b[n+8:]) == crc32.Checksum(b[:n+8], crc32.MakeTable(crc32.Castagnoli))
}

func writeAndSync(f vfs.File, b []byte, off int64) error {
	if _, err := f.WriteAt(b, off); err != nil {
		return err
	}
	return f.Sync()
}

func readFile(fsys vfs.FS, name string) ([]byte, error) {
	f, err := fsys.OpenFile(name, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readAll(f, maxLeaseFileSize)
}

// Package kv implements the ordered key-value store under every state machine of a box. Each shard
// (a raft group with its data) has one bbolt file, which stores the applied raft index in the same
// transaction as the data. Applied changes are batched in memory until they are flushed. A [Layer]
// holds tentative changes on top of a state. A backup copy of the file is kept next to it.
//
// bbolt writes the file, but this package reads it with its own reader, which validates each page.
//
// The store keeps no history and has no notion of tables. It syncs only in [Store.AppendRedo] and
// when it is flushed, for example by [Store.Flush], [Store.WriteSnapshot] or [Store.Close]. After a
// crash, the entries that were applied since are replayed from the raft log.
package kv

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"iter"
)

// Maximum sizes of keys and values, in bytes. Callers must respect them, because Put panics if they
// are exceeded.
const (
	MaxKeySize   = 4 << 10
	MaxValueSize = 2 << 20
)

// Errors returned by this package.
var (
	// ErrDamaged means that the file is inconsistent or fails a checksum. The state can be
	// recovered from the backup copy, with [Salvage], or from another house.
	ErrDamaged = errors.New("state file is damaged")
	// ErrDiskFull means that the disk is full. No data is lost, and [Store.Flush] may be retried.
	ErrDiskFull = errors.New("no free disk space for the state file")
	// ErrInUse means that another process has locked the file.
	ErrInUse = errors.New("state file is in use by another process")
	// ErrClosed means that the store has been closed.
	ErrClosed = errors.New("state file is closed")
)

// Reader reads a consistent state. The slices that it returns must not be modified, and are valid
// only as long as the Reader. Callers must copy data that they need for longer.
type Reader interface {
	// Get returns the value of key, or nil if the key does not exist. A stored empty value is not
	// nil.
	Get(key []byte) []byte
	// Scan yields, in ascending order, the records whose keys start with prefix and are not less
	// than from. If from is nil, the scan starts at the first such key. Nothing may be written
	// during a scan.
	Scan(prefix, from []byte) iter.Seq2[[]byte, []byte]
	// ScanReverse is like Scan in descending order, and yields only keys that are less than below.
	// If below is nil, the scan starts at the last key with the prefix.
	ScanReverse(prefix, below []byte) iter.Seq2[[]byte, []byte]
}

// Writer modifies a state. Its reads see its own writes.
type Writer interface {
	Reader
	// Put stores a copy of value under a copy of key. The key must not be empty.
	Put(key, value []byte)
	// Delete removes the key if it exists.
	Delete(key []byte)
}

// HashState returns the SHA-256 hash of all keys and values in order, each preceded by its length.
// Equal states have equal hashes on every box, regardless of the layout of their files.
func HashState(r Reader) [32]byte {
	h := sha256.New()
	var buf []byte
	for k, v := range r.Scan(nil, nil) {
		buf = binary.AppendUvarint(buf[:0], uint64(len(k)))
		buf = binary.AppendUvarint(append(buf, k...), uint64(len(v)))
		h.Write(append(buf, v...))
	}
	return [32]byte(h.Sum(nil))
}

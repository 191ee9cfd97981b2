package upload

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"sync"

	"redhen/provision/sleep"
	"redhen/provision/wire"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

const hashSize = len(chunk.Hash{})

var errCorruptCheckpoint = errors.New("upload: corrupt checkpoint")

// checkpoint is the durable state of an unfinished upload. The received bytes consist of full
// chunks, which are in the store already, and a tail of less than one chunk. Only the tail is
// written to the disk twice.
type checkpoint struct {
	File          FileSpec `cbor:"1,keyasint"`
	SavedAtMillis int64    `cbor:"2,keyasint"`
	ChunkHashes   []byte   `cbor:"3,keyasint,omitempty"` // concatenated, in file order
	Tail          []byte   `cbor:"4,keyasint,omitempty"`
	Metadata      []byte   `cbor:"5,keyasint,omitempty"` // see [Manager.Checkpoint]
}

// size returns the number of received bytes.
func (c checkpoint) size() int64 {
	return int64(len(c.ChunkHashes)/hashSize)*chunk.MaxSize + int64(len(c.Tail))
}

// encode returns the checkpoint in CBOR, followed by a CRC-32.
func (c checkpoint) encode() []byte {
	b := wire.MustMarshal(c)
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
}

func decodeCheckpoint(b []byte) (c checkpoint, _ error) {
	n := len(b) - crc32.Size
	if n < 0 || binary.BigEndian.Uint32(b[n:]) != crc32.ChecksumIEEE(b[:n]) {
		return c, errCorruptCheckpoint
	}
	if wire.Unmarshal(b[:n], &c) != nil || len(c.ChunkHashes)%hashSize != 0 || c.size() > c.File.Size {
		return checkpoint{}, errCorruptCheckpoint
	}
	return c, nil
}

// writeContent writes the received bytes to w. The store verifies each chunk that it reads.
func (c checkpoint) writeContent(ctx context.Context, store Store, w io.Writer) error {
	for h := range slices.Chunk(c.ChunkHashes, hashSize) {
		r := store.OpenStaged(ctx, manifest.Content{Size: chunk.MaxSize, Chunks: []chunk.Hash{chunk.Hash(h)}})
		_, err := io.CopyN(w, r, chunk.MaxSize)
		r.Close()
		if err != nil {
			return fmt.Errorf("read uploaded chunk: %v", err) // not wrapped, so that io.EOF counts as a failure
		}
	}
	_, err := w.Write(c.Tail)
	return err
}

// chunkTracker follows the bytes that a worker streams into the store, so that a checkpoint can be
// taken without stopping the worker. It is safe for concurrent use.
type chunkTracker struct {
	changed chan struct{} // has capacity 1; signals a change of the fields below

	mu           sync.Mutex
	readBytes    int64
	tail         []byte // the bytes that follow the last full chunk
	chunkHashes  []byte
	storedChunks int64
	storeFailed  bool
}

// Write records bytes that the store has read.
func (t *chunkTracker) Write(b []byte) (int, error) {
	t.update(func() {
		t.readBytes += int64(len(b))
		if n := int(t.readBytes % chunk.MaxSize); n <= len(b) {
			t.tail = append(t.tail[:0], b[len(b)-n:]...)
		} else {
			t.tail = append(t.tail, b...)
		}
	})
	return len(b), nil
}

// observeChunk is a [manifest.ChunkObserver].
func (t *chunkTracker) observeChunk(index int, h chunk.Hash, err error) {
	t.update(func() {
		if err != nil {
			t.storeFailed = true
			return
		}
		missing := max(0, (index+1)*hashSize-len(t.chunkHashes))
		t.chunkHashes = append(t.chunkHashes, make([]byte, missing)...)
		copy(t.chunkHashes[index*hashSize:], h[:])
		t.storedChunks++
	})
}

func (t *chunkTracker) update(change func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change()
	sleep.Wake(t.changed)
}

// awaitDurable waits until the store has read size bytes and has stored all their full chunks. It
// returns false if the store fails or workerDone is closed first. The result is valid until the
// store reads more bytes.
func (t *chunkTracker) awaitDurable(size int64, workerDone <-chan struct{}) (checkpoint, bool) {
	for {
		t.mu.Lock()
		c, failed := checkpoint{ChunkHashes: t.chunkHashes, Tail: t.tail}, t.storeFailed
		durable := t.readBytes == size && t.storedChunks == size/chunk.MaxSize
		t.mu.Unlock()
		if durable || failed {
			return c, durable
		}
		select {
		case <-t.changed:
		case <-workerDone:
			return checkpoint{}, false
		}
	}
}

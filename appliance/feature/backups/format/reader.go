package format

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"

	"redhen/raftnode/storage/chunk"
)

// maxRecordSize bounds the memory for one key or value. It is far above what a state can hold.
const maxRecordSize = 32 << 20

// Reader reads the objects of a backup. It is safe for concurrent use.
type Reader struct {
	sources Mirrors
	keys    []objectKey
	recent  atomic.Int64 // the key of the last object, which the next one probably has too

	piecesRead atomic.Int64
	getChunk   func(context.Context, chunk.Hash) ([]byte, error) // replaces the sources, if set

	isForRestore bool
	lost         sync.Map // the error of each chunk whose loss is confirmed, by its hash
}

// NewReader returns a Reader for the snapshots that were written with keys or an earlier generation.
func NewReader(source Source, keys Keys) *Reader {
	return &Reader{sources: mirrorsOf(source), keys: keys.objectKeys()}
}

// NewRestoreReader is like [NewReader], for a caller that skips a lost chunk permanently. A chunk counts
// as lost only if the source is still present. Every failure of the source wraps [ErrSourceGone].
func NewRestoreReader(source Source, keys Keys) *Reader {
	r := NewReader(source, keys)
	r.isForRestore = true
	return r
}

// Chunk returns the chunk with the hash h, which it has verified. It tries all objects that can hold
// the chunk. The error wraps [ErrIncomplete] if they are missing, and [ErrDamaged] if one is unreadable
// or not authentic. Any other error is the source's.
func (r *Reader) Chunk(ctx context.Context, h chunk.Hash) ([]byte, error) {
	if r.getChunk != nil {
		return r.getChunk(ctx, h)
	}
	if !r.isForRestore {
		return r.readAnyCopy(ctx, h)
	}
	if err, isLost := r.lost.Load(h); isLost {
		return nil, err.(error) // a bad sector can take a minute for each attempt
	}
	data, err := r.readAnyCopy(ctx, h)
	if !IsLost(err) {
		return data, blameSource(ctx, err)
	}
	if err := CheckPresent(ctx, r.sources); err != nil {
		return nil, err
	}
	r.lost.Store(h, err)
	return nil, err
}

func (r *Reader) readAnyCopy(ctx context.Context, h chunk.Hash) ([]byte, error) {
	failure := ErrIncomplete
	for _, source := range r.sources {
		for _, isCopy := range []bool{false, true} {
			data, bad, err := r.readCopy(ctx, source, h, isCopy)
			if !IsLost(err) {
				return data, err
			}
			if len(bad) > 0 {
				failure = ErrDamaged
			}
		}
	}
	return nil, failure
}

// readCopy reads a chunk's object, or its second copy, with the key of any generation. It also returns
// the damaged objects that it has met.
//
// It first tries the key of the last object. Unless that finds an intact object, it goes through the keys
// from the newest to the oldest, so that it does not report damage that a newer object has replaced.
func (r *Reader) readCopy(ctx context.Context, source Source, h chunk.Hash, isCopy bool) (data []byte, bad []Name, _ error) {
	if len(r.keys) == 0 {
		return nil, nil, ErrIncomplete
	}
	recent := int(r.recent.Load())
	data, recentErr := readObject(ctx, source, r.keys[recent], h, isCopy)
	if !IsLost(recentErr) {
		return data, nil, recentErr
	}
	failure := ErrIncomplete
	for i, key := range r.keys {
		err := recentErr
		if i != recent {
			data, err = readObject(ctx, source, key, h, isCopy)
		}
		switch {
		case err == nil:
			r.recent.Store(int64(i))
			return data, bad, nil
		case errors.Is(err, ErrIncomplete):
			continue
		case !errors.Is(err, ErrDamaged):
			return nil, bad, err
		}
		name := key.nameOf(h, isCopy)
		bad = append(bad, name)
		failure = ErrDamaged
		if setAside, found, err := readSetAside(ctx, source, key, name, h); found || err != nil {
			return setAside, bad, err
		}
	}
	return nil, bad, failure
}

// readObject reads the object that a chunk, or its second copy, has with one key. Its errors are those of
// [Reader.Chunk].
func readObject(ctx context.Context, source Source, key objectKey, h chunk.Hash, isCopy bool) ([]byte, error) {
	name := key.nameOf(h, isCopy)
	sealed, err := getWithRetry(ctx, source, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ErrIncomplete
	}
	if err != nil && !IsUnreadable(err) {
		return nil, err
	}
	data, ok := key.open(sealed, name[:])
	if !ok || chunk.Sum(data) != h {
		return nil, ErrDamaged
	}
	return data, nil
}

// WithOlderNames returns the name of an object of the chunk h, and that object's names in all earlier
// generations.
func (r *Reader) WithOlderNames(h chunk.Hash, name Name) []Name {
	names := []Name{name}
	for _, isCopy := range []bool{false, true} {
		at := slices.IndexFunc(r.keys, func(key objectKey) bool { return key.nameOf(h, isCopy) == name })
		if at < 0 {
			continue
		}
		for _, key := range r.keys[at+1:] {
			names = append(names, key.nameOf(h, isCopy))
		}
	}
	return names
}

// Inspect is like [Reader.Chunk] for the first source, but always reads both copies of a list. It also
// returns the objects that exist and are damaged, even if another object has the chunk.
func (r *Reader) Inspect(ctx context.Context, h chunk.Hash, isList bool) (data []byte, bad []Name, err error) {
	data, bad, err = r.readCopy(ctx, r.sources[0], h, false)
	if !isList || err != nil && !IsLost(err) {
		return data, bad, err
	}
	second, secondBad, secondErr := r.readCopy(ctx, r.sources[0], h, true)
	bad = append(bad, secondBad...)
	if !IsLost(secondErr) {
		return second, bad, secondErr
	}
	return data, bad, err
}

// IsLost reports whether err means that an object is missing or damaged, so that trying again cannot
// help, while other objects may still be readable.
func IsLost(err error) bool { return errors.Is(err, ErrIncomplete) || errors.Is(err, ErrDamaged) }

// IgnoreLost returns err, or nil if [IsLost] is true for it.
func IgnoreLost(err error) error {
	if IsLost(err) {
		return nil
	}
	return err
}

// Index returns the index of a snapshot.
func (r *Reader) Index(ctx context.Context, s Snapshot) (index Index, err error) {
	in, err := r.open(ctx, s.Index)
	if err != nil {
		return index, err
	}
	defer in.close()
	text, err := io.ReadAll(in)
	if err == nil && json.Unmarshal(text, &index) != nil {
		err = ErrDamaged
	}
	return index, err
}

// Records calls fn for each record of a state, in order. fn may retain its arguments.
func (r *Reader) Records(ctx context.Context, s Stream, fn func(key, value []byte) error) error {
	stream, err := r.open(ctx, s)
	if err != nil {
		return err
	}
	defer stream.close()
	stream.onPiece = func() { r.piecesRead.Add(1) }
	for in := bufio.NewReader(stream); err == nil; {
		if _, err = in.Peek(1); err == io.EOF {
			return nil
		}
		var record [2][]byte
		for i := 0; i < len(record) && err == nil; i++ {
			var size uint64
			if size, err = binary.ReadUvarint(in); err == nil && size > maxRecordSize {
				err = ErrDamaged
			} else if err == nil {
				record[i] = make([]byte, size)
				_, err = io.ReadFull(in, record[i])
			}
		}
		if err == io.EOF || err == io.ErrUnexpectedEOF {
			return fmt.Errorf("a record is cut off: %w", ErrDamaged)
		} else if err == nil {
			err = fn(record[0], record[1])
		}
	}
	return err
}

// Pieces returns the hashes of the chunks that hold the bytes of a stream.
func (r *Reader) Pieces(ctx context.Context, s Stream) (hashes []chunk.Hash, _ error) {
	in := r.openChunks(ctx, s)
	defer in.close()
	list, err := io.ReadAll(in)
	if err != nil || len(list)%len(chunk.Hash{}) != 0 {
		return nil, cmp.Or(err, ErrDamaged)
	}
	for b := range slices.Chunk(list, len(chunk.Hash{})) {
		hashes = append(hashes, chunk.Hash(b))
	}
	return hashes, nil
}

// open returns a reader for the bytes of a stream. The caller must close it unless there is an error.
func (r *Reader) open(ctx context.Context, s Stream) (*chunksReader, error) {
	hashes, err := r.Pieces(ctx, s)
	if err != nil {
		return nil, err
	}
	return r.openChunks(ctx, hashes), nil
}

// PiecesRead returns how many pieces [Reader.Records] has read, for showing progress.
func (r *Reader) PiecesRead() int64 { return r.piecesRead.Load() }

package format

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io/fs"
	"iter"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"redhen/raftnode/storage/chunk"
)

const (
	// recordObjectSize is the average size of the objects of a state. A changed record costs the upload
	// of its whole object.
	recordObjectSize = 32 << 10
	// parallelObjects is how many objects of a stream are in transit at once.
	parallelObjects = 16
)

// Writer adds one snapshot to a store, and uploads only the objects that the store lacks.
type Writer struct {
	ctx      context.Context
	store    Store
	keys     Keys
	objects  []objectKey
	cuts     *keyedHash
	buffers  sync.Pool
	uploaded atomic.Int64

	mu       sync.Mutex
	names    *NameSet        // what the store had at the start; after Commit, what the snapshot needs
	isNeeded [Buckets][]bool // for each entry of names
	added    NameSet
}

// NewWriter lists the store's objects, and returns a Writer that works until ctx ends.
func NewWriter(ctx context.Context, store Store, keys Keys) (*Writer, error) {
	names, err := store.Names(ctx)
	if err != nil {
		return nil, err
	}
	// The oldest generation decides the cuts, so that a new one uploads no state again.
	w := &Writer{ctx: ctx, store: store, keys: keys, objects: keys.objectKeys(), cuts: newKeyedHash(derive(keys[0].Secret, "cut")), names: names}
	w.buffers.New = func() any { return new([]byte) }
	for i := range Buckets {
		w.isNeeded[i] = make([]bool, len(names.Bucket(i)))
	}
	return w, nil
}

// Uploaded returns the number of bytes that were sent to the store so far.
func (w *Writer) Uploaded() int64 { return w.uploaded.Load() }

// Reuse reports whether the store has the chunk, and if so adds it to the snapshot. It is safe for
// concurrent use.
func (w *Writer) Reuse(h chunk.Hash) bool {
	return slices.ContainsFunc(w.objects, func(key objectKey) bool { return w.reuseName(key.nameOf(h, false)) })
}

// IsStored reports whether the store had the chunk at the start. It is safe for concurrent use.
func (w *Writer) IsStored(h chunk.Hash) bool {
	return slices.ContainsFunc(w.objects, func(key objectKey) bool { return w.names.Has(key.nameOf(h, false)) })
}

// ReuseList is [Writer.Reuse] for both copies of a list.
func (w *Writer) ReuseList(h chunk.Hash) bool { return w.Reuse(h) && w.reuseCopy(h) }

// reuseCopy is [Writer.Reuse] for the second copy of a chunk.
func (w *Writer) reuseCopy(h chunk.Hash) bool {
	return slices.ContainsFunc(w.objects, func(key objectKey) bool { return w.reuseName(key.nameOf(h, true)) })
}

// reuseName reports whether the store has an object, and if so adds it to the snapshot.
func (w *Writer) reuseName(name Name) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	at, found := w.names.find(name)
	if !found {
		return w.added.Has(name)
	}
	w.isNeeded[name.Bucket()][at] = true
	return true
}

// PutChunk uploads a chunk that [Writer.Reuse] has not found, and adds it to the snapshot. It trusts
// data to have the hash h, and does not retain it. It is safe for concurrent use.
func (w *Writer) PutChunk(h chunk.Hash, data []byte) error {
	return w.putObject(w.objects[0], w.objects[0].nameOf(h, false), data)
}

// PutCopy adds the second copy of a file's hash list to the snapshot, and uploads it unless the store
// has it. It is safe for concurrent use.
func (w *Writer) PutCopy(h chunk.Hash, data []byte) error {
	if w.reuseCopy(h) {
		return nil
	}
	return w.putObject(w.objects[0], w.objects[0].nameOf(h, true), data)
}

// putObject encrypts and uploads an object, and adds it to the snapshot.
func (w *Writer) putObject(key objectKey, name Name, data []byte) error {
	buf := w.buffers.Get().(*[]byte)
	defer w.buffers.Put(buf)
	*buf = key.seal(*buf, data, name[:])
	if err := w.store.Put(w.ctx, name, *buf); err != nil {
		return err
	}
	w.uploaded.Add(int64(len(*buf)))
	w.mu.Lock()
	defer w.mu.Unlock()
	w.added.Add(name)
	return nil
}

// PutState adds a state, whose records must be sorted by key. It also returns all chunks of the stream.
// A later snapshot can add the same state by calling [Writer.ReuseList] for each.
func (w *Writer) PutState(records iter.Seq2[[]byte, []byte]) (Stream, []chunk.Hash, error) {
	return w.putStream(w.CutPieces(records))
}

// CutPieces yields the pieces of a state, without using the store. They end after the records that a
// keyed hash selects, so a change leaves all other pieces as they are. A piece is valid until the next
// one is requested. The last one may be empty.
func (w *Writer) CutPieces(records iter.Seq2[[]byte, []byte]) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		var piece []byte
		for key, value := range records {
			start := len(piece)
			piece = append(binary.AppendUvarint(piece, uint64(len(key))), key...)
			piece = append(binary.AppendUvarint(piece, uint64(len(value))), value...)
			if sum := w.cuts.sum(key); int(binary.BigEndian.Uint16(sum[:]))%recordObjectSize < len(piece)-start || len(piece) >= chunk.MaxSize {
				if !yield(piece) {
					return
				}
				piece = piece[:0]
			}
		}
		yield(piece)
	}
}

func (w *Writer) putStream(pieces iter.Seq[[]byte]) (s Stream, chunks []chunk.Hash, _ error) {
	hashes, err := w.PutPieces(pieces)
	if err != nil {
		return nil, nil, err
	}
	s, err = w.PutPieceList(hashes)
	return s, append(hashes, s...), err
}

// PutPieceList completes a stream, whose chunks must already be part of the snapshot.
func (w *Writer) PutPieceList(hashes []chunk.Hash) (Stream, error) {
	var list []byte
	for _, h := range hashes {
		list = append(list, h[:]...)
	}
	return w.PutPieces(slices.Values([][]byte{list}))
}

// PutPieces adds each piece as a chunk, or as several if it is too large, and returns their hashes.
// Each chunk is stored twice.
func (w *Writer) PutPieces(pieces iter.Seq[[]byte]) (hashes []chunk.Hash, _ error) {
	uploads, ctx := errgroup.WithContext(w.ctx)
	uploads.SetLimit(parallelObjects)
	for piece := range pieces {
		if ctx.Err() != nil {
			return nil, errors.Join(uploads.Wait(), w.ctx.Err())
		}
		for data := range slices.Chunk(piece, chunk.MaxSize) {
			h := chunk.Sum(data)
			hashes = append(hashes, h)
			if !w.Reuse(h) {
				data := slices.Clone(data)
				uploads.Go(func() error { return w.PutChunk(h, data) })
			}
			if !w.reuseCopy(h) {
				data := slices.Clone(data)
				uploads.Go(func() error { return w.PutCopy(h, data) })
			}
		}
	}
	return hashes, uploads.Wait()
}

// Commit stores the index and the header, and returns the snapshot as [List] will. All other calls
// must have returned, and only Verify, Objects and Uploaded may follow, even if Commit fails.
func (w *Writer) Commit(s Snapshot, index Index) (Snapshot, error) {
	text, err := json.Marshal(index)
	if err == nil {
		s.Index, _, err = w.putStream(slices.Values([][]byte{text}))
	}
	if err != nil {
		return s, err
	}
	s.Keys = w.keys
	header, err := sealHeader(s)
	if err == nil && s.IsComplete() {
		err = w.putHeaderCopy(s.Sequence, header)
	}
	if err != nil {
		return s, err
	}
	for i := range Buckets {
		live := w.names.Bucket(i)[:0]
		for at, name := range w.names.Bucket(i) {
			if w.isNeeded[i][at] {
				live = append(live, name)
			}
		}
		w.names.SetBucket(i, slices.Concat(live, w.added.Bucket(i)))
		w.added.SetBucket(i, nil)
	}
	w.uploaded.Add(int64(len(header)))
	if s.IsComplete() {
		return s, w.store.Commit(w.ctx, header, w.names)
	}
	store, ok := w.store.(IncompleteStore)
	if !ok || !store.AcceptsIncomplete() {
		return s, errors.ErrUnsupported
	}
	return s, store.CommitIncomplete(w.ctx, header, w.names)
}

// Objects returns the number of objects in the store, and after Commit that of the snapshot's. It must not
// run during an upload.
func (w *Writer) Objects() int { return w.names.Len() + w.added.Len() }

// Verify downloads and decrypts up to n random objects of the committed snapshot. It returns how
// many of them were missing or damaged.
func (w *Writer) Verify(n int) (bad int, _ error) {
	var failures atomic.Int64
	downloads, ctx := errgroup.WithContext(w.ctx)
	downloads.SetLimit(2)
	left := w.names.Len()
	for name := range w.names.All() {
		// This selects each name with the same probability.
		if rand.IntN(left) < n && ctx.Err() == nil {
			n--
			downloads.Go(func() error {
				ok, err := w.isIntact(ctx, name)
				if !ok {
					failures.Add(1)
				}
				return err
			})
		}
		left--
	}
	if err := errors.Join(downloads.Wait(), w.ctx.Err()); err != nil {
		return 0, err
	}
	return int(failures.Load()), nil
}

func (w *Writer) isIntact(ctx context.Context, name Name) (bool, error) {
	sealed, err := w.store.Get(ctx, name)
	if errors.Is(err, fs.ErrNotExist) || IsUnreadable(err) {
		return false, nil
	}
	if len(sealed) <= MaxHeaderSize+sealOverhead {
		if _, ok := headerCopyKey(w.keys.Code()).open(slices.Clone(sealed), name[:]); ok {
			return true, nil
		}
	}
	for i, key := range w.objects {
		attempt := sealed
		if i < len(w.objects)-1 {
			attempt = slices.Clone(sealed) // a wrong key overwrites it
		}
		if _, ok := key.open(attempt, name[:]); ok {
			return true, nil
		}
	}
	return false, err
}

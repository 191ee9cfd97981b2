package chunk

import "fmt"

// WriteGate decides whether a new chunk of n bytes may be written. It rejects the chunk by
// returning an error. Otherwise the store calls done after the write, reporting whether the chunk
// was stored.
type WriteGate func(h Hash, n int64) (done func(stored bool), err error)

// admitAll is a [WriteGate] that admits every chunk.
func admitAll(Hash, int64) (func(bool), error) { return func(bool) {}, nil }

// GatedWriter stores chunks in a [Store], subject to a [WriteGate].
type GatedWriter struct {
	store *Store
	gate  WriteGate
}

// WithGate returns a writer that calls gate before it writes a new chunk to the store, so that gate
// can reject the chunk.
func (s *Store) WithGate(gate WriteGate) GatedWriter { return GatedWriter{s, gate} }

// Put is like [Store.Put], but stores a new chunk only if the writer's [WriteGate] allows it.
func (w GatedWriter) Put(b []byte) (Hash, error) {
	c := computeContentCRC(b)
	h := Sum(b)
	trackAndAdmit := func(h Hash, n int64) (func(bool), error) {
		if n < MaxSize { // skip full-size chunks: one large file would fill the set of recent chunks
			w.store.recentlyAdded.add(h)
		}
		return w.gate(h, n)
	}
	if err := w.store.put(h, b, c.label(h), trackAndAdmit); err != nil {
		return Hash{}, fmt.Errorf("put chunk: %w", err)
	}
	return h, nil
}

// PutWithHash is like [Store.PutWithHash], but stores a new chunk only if the writer's [WriteGate]
// allows it.
func (w GatedWriter) PutWithHash(h Hash, b []byte) error {
	c := computeContentCRC(b)
	if Sum(b) != h {
		return fmt.Errorf("put chunk %v: %w", h, ErrInvalidContent)
	}
	if err := w.store.put(h, b, c.label(h), w.gate); err != nil {
		return fmt.Errorf("put chunk %v: %w", h, err)
	}
	return nil
}

package chunk

import "fmt"

// WriteGate is asked before a chunk of n bytes is written that is not here. Its error refuses the chunk; else done is told how it went.
type WriteGate func(h Hash, n int64) (done func(stored bool), err error)

func admitAll(Hash, int64) (func(bool), error) { return func(bool) {}, nil }

// GatedWriter is a way into a Store.
type GatedWriter struct {
	store *Store
	gate  WriteGate
}

// WithGate returns the way that leads through a gate.
func (s *Store) WithGate(gate WriteGate) GatedWriter { return GatedWriter{s, gate} }

// Put is Store.Put.
func (e GatedWriter) Put(b []byte) (Hash, error) {
	c := computeContentCRC(b)
	h := Sum(b)
	trackAndAdmit := func(h Hash, n int64) (func(bool), error) {
		if n < MaxSize { // a file of many chunks would crowd out the small ones
			e.store.recentlyAdded.add(h)
		}
		return e.gate(h, n)
	}
	if err := e.store.put(h, b, trackAndAdmit); err != nil {
		return Hash{}, fmt.Errorf("put chunk: %w", err)
	}
	e.store.labelNewChunk(h, c)
	return h, nil
}

// PutNamed is Store.PutNamed.
func (e GatedWriter) PutNamed(h Hash, b []byte) error {
	c := computeContentCRC(b)
	if Sum(b) != h {
		return fmt.Errorf("put chunk %v: %w", h, ErrInvalidContent)
	}
	if err := e.store.put(h, b, e.gate); err != nil {
		return fmt.Errorf("put chunk %v: %w", h, err)
	}
	e.store.labelNewChunk(h, c)
	return nil
}

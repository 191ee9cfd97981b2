package chunk

import "fmt"

// Gate is asked before a chunk of n bytes is written that is not here. Its error refuses the chunk; else done is told how it went.
type Gate func(h Hash, n int64) (done func(stored bool), err error)

func open(Hash, int64) (func(bool), error) { return func(bool) {}, nil }

// Entrance is a way into a Store.
type Entrance struct {
	s    *Store
	gate Gate
}

// Through returns the way that leads through a gate.
func (s *Store) Through(gate Gate) Entrance { return Entrance{s, gate} }

// Put is Store.Put.
func (e Entrance) Put(b []byte) (Hash, error) {
	c := checksumOf(b)
	h := Sum(b)
	isNew := func(h Hash, n int64) (func(bool), error) {
		if n < Size { // a file of many chunks would crowd out the small ones
			e.s.news.add(h)
		}
		return e.gate(h, n)
	}
	if err := e.s.put(h, b, isNew); err != nil {
		return Hash{}, fmt.Errorf("put chunk: %w", err)
	}
	e.s.stampChunk(h, c)
	return h, nil
}

// PutNamed is Store.PutNamed.
func (e Entrance) PutNamed(h Hash, b []byte) error {
	c := checksumOf(b)
	if Sum(b) != h {
		return fmt.Errorf("put chunk %v: %w", h, ErrContent)
	}
	if err := e.s.put(h, b, e.gate); err != nil {
		return fmt.Errorf("put chunk %v: %w", h, err)
	}
	e.s.stampChunk(h, c)
	return nil
}

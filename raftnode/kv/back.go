package kv

import (
	"bytes"
	"iter"

	bolt "go.etcd.io/bbolt"
)

// bound returns the key below which a scan backwards begins; nil when there is none above.
func bound(prefix, below []byte) []byte {
	var end []byte
	for i := len(prefix) - 1; i >= 0 && end == nil; i-- {
		if prefix[i] < 0xff {
			end = append(bytes.Clone(prefix[:i]), prefix[i]+1)
		}
	}
	if below != nil && (end == nil || bytes.Compare(below, end) < 0) {
		return below
	}
	return end
}

// Back implements Reader.
func (Empty) Back(_, _ []byte) iter.Seq2[[]byte, []byte] { return Empty{}.Scan(nil, nil) }

func (f fileReader) Back(prefix, below []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(k, v []byte) bool) {
		c := f.bucket.Cursor()
		k, v := seekBelow(c, bound(prefix, below))
		for ; k != nil; k, v = previous(c) {
			if value := open(k, v); !bytes.HasPrefix(k, prefix) || !yield(k, value) {
				return
			}
		}
	}
}

func seekBelow(c *bolt.Cursor, end []byte) (k, v []byte) {
	defer bad()
	if k, v = c.Seek(end); k == nil || end == nil {
		return c.Last()
	}
	open(k, v) // as in get
	return c.Prev()
}

func previous(c *bolt.Cursor) (k, v []byte) {
	defer bad()
	return c.Prev()
}

// Back implements Reader: it merges the changes into the scan of the base.
func (l *Layer) Back(prefix, below []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(k, v []byte) bool) {
		it, ok := l.changed.Iter(), false
		if end := bound(prefix, below); end != nil && it.Seek(string(end)) {
			ok = it.Prev()
		} else {
			ok = it.Last()
		}
		downTo := func(key []byte) bool { // yields the changes that are not below key
			for ; ok && it.Key() >= string(key); ok = it.Prev() {
				if v := it.Value(); v != nil && !yield([]byte(it.Key()), v) {
					return false
				}
			}
			return true
		}
		for k, v := range l.base.Back(prefix, below) {
			if _, changed := l.changed.Get(string(k)); !downTo(k) || !changed && !yield(k, v) {
				return
			}
		}
		downTo(prefix)
	}
}

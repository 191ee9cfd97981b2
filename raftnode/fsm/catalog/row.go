package catalog

import (
	"bytes"
	"math"
	"unicode/utf8"

	"redhen/provision/ident"
)

// row reads the records of tableNames without reflection, which would be most of the time that a list takes. It knows only what
// encode writes there. Of all else it says no, and package wire judges it.
type row struct {
	b   []byte
	bad bool
}

// The major types of CBOR (RFC 8949 §3.1) that an entry has.
const (
	cborNumber = 0
	cborBytes  = 2
	cborText   = 3
	cborMap    = 5
	cborSimple = 7

	cborTrue = cborSimple<<5 | 21
)

// decodeEntry is decode for an entry. It shares texts with the one before it, whose box and author are mostly the same.
func decodeEntry(key, b []byte, before *Entry) Entry {
	if e, ok := readEntry(b, before); ok {
		return e
	}
	var e Entry
	decode(key, b, &e)
	return e
}

func readEntry(b []byte, before *Entry) (e Entry, ok bool) {
	r := row{b: b}
	for n, key := r.head(cborMap), uint64(0); n > 0 && !r.bad; n-- {
		switch key = r.keyAfter(key); key {
		case 1:
			e.Node = r.node()
		case 2:
			e.Dir = r.node()
		case 3:
			e.Name = r.text("")
		case 4:
			e.IsDir = r.yes()
		case 5:
			e.Size = r.number(math.MaxInt64)
		case 6:
			e.ModTime = r.number(math.MaxInt64)
		case 7:
			e.Version = r.writeID(before.Version.Box)
		case 8:
			e.Placed = r.writeID(e.Version.Box)
		case 9:
			e.Author = ident.AccountID(r.text(string(before.Author)))
		case 10:
			e.Created = r.number(math.MaxInt64)
		case 11:
			e.Changed = r.number(math.MaxInt64)
		case 13:
			e.Props = r.props()
		case 14:
			e.Older = uint32(r.number(math.MaxUint32))
		case 16:
			e.Record = r.number(math.MaxInt64)
		default:
			r.bad = true
		}
	}
	return e, !r.bad && len(r.b) == 0
}

func (r *row) writeID(likely ident.BoxID) (id WriteID) {
	for n, key := r.head(cborMap), uint64(0); n > 0 && !r.bad; n-- {
		switch key = r.keyAfter(key); key {
		case 1:
			id.Box = ident.BoxID(r.text(string(likely)))
		case 2:
			id.Inc = r.head(cborNumber)
		case 3:
			id.Seq = r.head(cborNumber)
		default:
			r.bad = true
		}
	}
	return id
}

func (r *row) props() map[string][]byte {
	const many = 256
	props, n := map[string][]byte{}, r.head(cborMap)
	for i := uint64(0); i < min(n, many) && !r.bad; i++ {
		name := r.text("")
		props[name] = bytes.Clone(r.take(r.head(cborBytes)))
	}
	r.bad = r.bad || uint64(len(props)) != n // or a name came twice
	return props
}

// keyAfter reads the key of a field. They ascend, so none comes twice.
func (r *row) keyAfter(last uint64) uint64 {
	key := r.head(cborNumber)
	r.bad = r.bad || key <= last
	return key
}

func (r *row) number(most uint64) int64 {
	n := r.head(cborNumber)
	r.bad = r.bad || n > most
	return int64(n)
}

func (r *row) yes() bool {
	b := r.take(1)
	r.bad = r.bad || b[0] != cborTrue
	return true
}

func (r *row) node() (n NodeID) {
	b := r.take(r.head(cborBytes))
	r.bad = r.bad || len(b) != len(n)
	copy(n[:], b)
	return n
}

// text reads one, and returns likely itself when it is that.
func (r *row) text(likely string) string {
	b := r.take(r.head(cborText))
	if string(b) == likely {
		return likely
	}
	r.bad = r.bad || !utf8.Valid(b)
	return string(b)
}

// head reads the beginning of an item of a major type: its value, or how long it is.
func (r *row) head(major byte) (n uint64) {
	first := r.take(1)
	if r.bad = r.bad || first[0]>>5 != major || first[0]&31 > 27; r.bad {
		return 0
	}
	info := first[0] & 31
	if info < 24 {
		return uint64(info)
	}
	for _, c := range r.take(1 << (info - 24)) {
		n = n<<8 | uint64(c)
	}
	return n
}

// take returns the next n bytes, none when there are not so many.
func (r *row) take(n uint64) (b []byte) {
	if r.bad = r.bad || n > uint64(len(r.b)); r.bad {
		return nil
	}
	b, r.b = r.b[:n], r.b[n:]
	return b
}

package raftnode

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
)

// Mark says how much of a space a reader has been shown: a place in its history, and the writes above that which were not
// decided. Space.Shown makes one, Space.Has judges it at any box. Marks that say the same are ==. The zero Mark is of no space.
type Mark struct{ packed string }

// maxMark bounds a packed mark in bytes: 400 characters.
const maxMark = 300

// errNoMark is all that ParseMark says of a text that it does not take.
var errNoMark = errors.New("not a mark")

// String returns at most 400 characters of base64url.
func (m Mark) String() string { return base64.RawURLEncoding.EncodeToString([]byte(m.packed)) }

// ParseMark reads what String wrote of a mark that is not zero, and nothing else. The text may be anybody's.
func ParseMark(s string) (Mark, error) {
	if len(s) > base64.RawURLEncoding.EncodedLen(maxMark) {
		return Mark{}, errNoMark
	}
	b, err := base64.RawURLEncoding.DecodeString(s)
	m := Mark{string(b)}
	if _, ok := unpack(b); err != nil || !ok || m.String() != s {
		return Mark{}, errNoMark
	}
	return m, nil
}

// Open reports whether the mark names writes that were not decided when it was made, or stands for some that it cannot name.
func (m Mark) Open() bool {
	e, _ := unpack([]byte(m.packed))
	return len(e.open) > 0 || e.only != 0
}

// extent is what a Mark says. The zero value is nothing.
type extent struct {
	space ident.ShardID
	at    point
	open  []span // sorted; no two touch
	only  uint64 // unless zero, there is more: all that the outbox showed at the box with this boot number, or unnamed
}

// unnamed is extent.only for more than any box can tell.
const unnamed = math.MaxUint64

// point is where a state is in the history of its space.
type point struct {
	era   uint64
	begun uint64 // the first term of that era, which tells it from a twin; zero where the state does not say
	entry.Position
	last lastWrite
}

// lastWrite is the last write that a state carried out. An old card may repeat term and index, but hardly with this.
type lastWrite struct {
	by         writer
	seq, index uint64
}

// writer is an incarnation of a box, which is named by the beginning of a hash.
type writer struct {
	box uint32
	inc uint64
}

func tagOf(box ident.BoxID) uint32 {
	sum := sha256.Sum256([]byte(box))
	return binary.BigEndian.Uint32(sum[:])
}

func writerOf(id catalog.WriteID) writer { return writer{tagOf(id.Box), id.Inc} }

// span is the writes of one writer from one number to another, both within.
type span struct {
	by          writer
	first, last uint64
}

// spansOf returns the spans that hold these writes, and no others.
func spansOf(ids []catalog.WriteID) []span {
	var spans []span
	for i, id := range ids {
		if i > 0 && ids[i-1] == (catalog.WriteID{Box: id.Box, Inc: id.Inc, Seq: id.Seq - 1}) {
			spans[len(spans)-1].last = id.Seq
		} else {
			spans = append(spans, span{writerOf(id), id.Seq, id.Seq})
		}
	}
	return united(spans)
}

// united returns, in a list of its own, the fewest spans that hold the same writes as some others.
func united(lists ...[]span) (spans []span) {
	all := slices.Concat(lists...)
	slices.SortFunc(all, func(a, b span) int {
		return cmp.Or(cmp.Compare(a.by.box, b.by.box), cmp.Compare(a.by.inc, b.by.inc), cmp.Compare(a.first, b.first))
	})
	for _, s := range all {
		if n := len(spans) - 1; n >= 0 && spans[n].by == s.by && (s.first <= spans[n].last || s.first-1 == spans[n].last) {
			spans[n].last = max(spans[n].last, s.last)
		} else {
			spans = append(spans, s)
		}
	}
	return spans
}

// spanned reports whether one of the spans holds a write.
func spanned(spans []span, id catalog.WriteID) bool {
	return slices.ContainsFunc(spans, func(s span) bool {
		return s.by.inc == id.Inc && s.first <= id.Seq && id.Seq <= s.last && s.by.box == tagOf(id.Box)
	})
}

func (e extent) empty() bool { return e.at.Index == 0 && len(e.open) == 0 && e.only == 0 }

// and returns what both say, if they are of one history.
func (e extent) and(o extent) extent {
	if o.at.Index > 0 && cmp.Or(cmp.Compare(o.at.era, e.at.era), cmp.Compare(o.at.Index, e.at.Index)) >= 0 {
		e.at = o.at
	}
	if e.only != 0 && o.only != 0 && e.only != o.only {
		e.only = unnamed
	}
	e.space, e.only, e.open = cmp.Or(e.space, o.space), cmp.Or(e.only, o.only), united(e.open, o.open)
	return e
}

// beside is and for two of which that is not known. No point stands for two eras.
func (e extent) beside(o extent) extent {
	if e.at.Index > 0 && o.at.Index > 0 && !e.at.sameEra(o.at) {
		o.only = unnamed
	}
	return e.and(o)
}

func (p point) sameEra(o point) bool { return p.era == o.era && p.begun == o.begun }

// mark packs the extent. What does not fit is unnamed.
func (e extent) mark() Mark {
	if !e.fits() {
		e.open, e.only = nil, unnamed
	}
	return Mark{string(e.pack())}
}

func (e extent) fits() bool { return len(e.pack()) <= maxMark }

// markFormat is the first byte of a packed mark.
const markFormat = 1

// pack returns the format and then numbers: those of the point, and for each span either its distance from the
// one before, or zero and its writer.
func (e extent) pack() []byte {
	b, p := []byte{markFormat}, e.at
	put := func(numbers ...uint64) {
		for _, n := range numbers {
			b = binary.AppendUvarint(b, n)
		}
	}
	put(uint64(e.space), p.era, p.begun, p.Term, p.Index, uint64(p.last.by.box), p.last.by.inc, p.last.seq, p.last.index, e.only)
	for i, s := range e.open {
		if i > 0 && e.open[i-1].by == s.by {
			put(s.first-e.open[i-1].last, s.last-s.first)
		} else {
			put(0, uint64(s.by.box), s.by.inc, s.first, s.last-s.first)
		}
	}
	return b
}

// unpack takes what pack returns, and no other spelling of it.
func unpack(packed []byte) (e extent, ok bool) {
	if len(packed) == 0 {
		return e, false
	}
	b := packed[1:]
	next := func() uint64 {
		n, size := binary.Uvarint(b)
		if size <= 0 { // then packing it again gives other bytes
			size = len(b)
		}
		b = b[size:]
		return n
	}
	e.space = ident.ShardID(next())
	e.at = point{next(), next(), entry.Position{Term: next(), Index: next()}, lastWrite{writer{uint32(next()), next()}, next(), next()}}
	e.only = next()
	for s := (span{}); len(b) > 0; e.open = append(e.open, s) {
		if distance := next(); distance > 0 {
			s.first = s.last + distance
		} else {
			s.by, s.first = writer{uint32(next()), next()}, next()
		}
		if s.last = s.first + next(); s.last < s.first {
			return extent{}, false
		}
	}
	if e.open = united(e.open); !slices.Equal(e.pack(), packed) {
		return extent{}, false
	}
	return e, true
}

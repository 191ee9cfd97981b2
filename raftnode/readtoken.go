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

// ReadToken says how much of a space a reader has been shown: a place in its history, and the writes above that which were not
// decided. Space.ReadToken makes one, Space.CheckReadToken judges it at any box. Marks that say the same are ==. The zero Mark is of no space.
type ReadToken struct{ packed string }

// maxReadTokenBytes bounds a packed mark in bytes: 400 characters.
const maxReadTokenBytes = 300

// errInvalidReadToken is all that ParseReadToken says of a text that it does not take.
var errInvalidReadToken = errors.New("not a mark")

// String returns at most 400 characters of base64url.
func (m ReadToken) String() string { return base64.RawURLEncoding.EncodeToString([]byte(m.packed)) }

// ParseReadToken reads what String wrote of a mark that is not zero, and nothing else. The text may be anybody's.
func ParseReadToken(s string) (ReadToken, error) {
	if len(s) > base64.RawURLEncoding.EncodedLen(maxReadTokenBytes) {
		return ReadToken{}, errInvalidReadToken
	}
	b, err := base64.RawURLEncoding.DecodeString(s)
	m := ReadToken{string(b)}
	if _, ok := decodeReadScope(b); err != nil || !ok || m.String() != s {
		return ReadToken{}, errInvalidReadToken
	}
	return m, nil
}

// HasUncommittedWrites reports whether the mark names writes that were not decided when it was made, or stands for some that it cannot name.
func (m ReadToken) HasUncommittedWrites() bool {
	e, _ := decodeReadScope([]byte(m.packed))
	return len(e.uncommitted) > 0 || e.outboxBootID != 0
}

// readScope is what a Mark says. The zero value is nothing.
type readScope struct {
	space        ident.ShardID
	position     historyPosition
	uncommitted  []writeRange // sorted; no two touch
	outboxBootID uint64       // unless zero, there is more: all that the outbox showed at the box with this boot number, or unnamed
}

// unverifiable is extent.only for more than any box can tell.
const unverifiable = math.MaxUint64

// historyPosition is where a state is in the history of its space.
type historyPosition struct {
	era          uint64
	eraFirstTerm uint64 // the first term of that era, which tells it from a twin; zero where the state does not say
	entry.Position
	lastWrite lastWriteRef
}

// lastWriteRef is the last write that a state carried out. An old card may repeat term and index, but hardly with this.
type lastWriteRef struct {
	writer     writerID
	seq, index uint64
}

// writerID is an incarnation of a box, which is named by the beginning of a hash.
type writerID struct {
	boxTag      uint32
	incarnation uint64
}

func boxTagOf(box ident.BoxID) uint32 {
	sum := sha256.Sum256([]byte(box))
	return binary.BigEndian.Uint32(sum[:])
}

func writerIDOf(id catalog.WriteID) writerID { return writerID{boxTagOf(id.Box), id.Incarnation} }

// writeRange is the writes of one writer from one number to another, both within.
type writeRange struct {
	writer      writerID
	first, last uint64
}

// rangesOf returns the spans that hold these writes, and no others.
func rangesOf(ids []catalog.WriteID) []writeRange {
	var ranges []writeRange
	for i, id := range ids {
		if i > 0 && ids[i-1] == (catalog.WriteID{Box: id.Box, Incarnation: id.Incarnation, Seq: id.Seq - 1}) {
			ranges[len(ranges)-1].last = id.Seq
		} else {
			ranges = append(ranges, writeRange{writerIDOf(id), id.Seq, id.Seq})
		}
	}
	return mergeRanges(ranges)
}

// mergeRanges returns, in a list of its own, the fewest spans that hold the same writes as some others.
func mergeRanges(lists ...[]writeRange) (ranges []writeRange) {
	all := slices.Concat(lists...)
	slices.SortFunc(all, func(a, b writeRange) int {
		return cmp.Or(cmp.Compare(a.writer.boxTag, b.writer.boxTag), cmp.Compare(a.writer.incarnation, b.writer.incarnation), cmp.Compare(a.first, b.first))
	})
	for _, s := range all {
		if n := len(ranges) - 1; n >= 0 && ranges[n].writer == s.writer && (s.first <= ranges[n].last || s.first-1 == ranges[n].last) {
			ranges[n].last = max(ranges[n].last, s.last)
		} else {
			ranges = append(ranges, s)
		}
	}
	return ranges
}

// rangesContain reports whether one of the spans holds a write.
func rangesContain(ranges []writeRange, id catalog.WriteID) bool {
	return slices.ContainsFunc(ranges, func(s writeRange) bool {
		return s.writer.incarnation == id.Incarnation && s.first <= id.Seq && id.Seq <= s.last && s.writer.boxTag == boxTagOf(id.Box)
	})
}

func (e readScope) isEmpty() bool {
	return e.position.Index == 0 && len(e.uncommitted) == 0 && e.outboxBootID == 0
}

// union returns what both say, if they are of one history.
func (e readScope) union(o readScope) readScope {
	if o.position.Index > 0 && cmp.Or(cmp.Compare(o.position.era, e.position.era), cmp.Compare(o.position.Index, e.position.Index)) >= 0 {
		e.position = o.position
	}
	if e.outboxBootID != 0 && o.outboxBootID != 0 && e.outboxBootID != o.outboxBootID {
		e.outboxBootID = unverifiable
	}
	e.space, e.outboxBootID, e.uncommitted = cmp.Or(e.space, o.space), cmp.Or(e.outboxBootID, o.outboxBootID), mergeRanges(e.uncommitted, o.uncommitted)
	return e
}

// unionAcrossHistories is and for two of which that is not known. No point stands for two eras.
func (e readScope) unionAcrossHistories(o readScope) readScope {
	if e.position.Index > 0 && o.position.Index > 0 && !e.position.isSameEra(o.position) {
		o.outboxBootID = unverifiable
	}
	return e.union(o)
}

func (p historyPosition) isSameEra(o historyPosition) bool {
	return p.era == o.era && p.eraFirstTerm == o.eraFirstTerm
}

// toReadToken packs the extent. What does not fit is unnamed.
func (e readScope) toReadToken() ReadToken {
	if !e.fitsInToken() {
		e.uncommitted, e.outboxBootID = nil, unverifiable
	}
	return ReadToken{string(e.encode())}
}

func (e readScope) fitsInToken() bool { return len(e.encode()) <= maxReadTokenBytes }

// readTokenFormat is the first byte of a packed mark.
const readTokenFormat = 1

// encode returns the format and then numbers: those of the point, and for each span either its distance from the
// one before, or zero and its writer.
func (e readScope) encode() []byte {
	b, p := []byte{readTokenFormat}, e.position
	put := func(numbers ...uint64) {
		for _, n := range numbers {
			b = binary.AppendUvarint(b, n)
		}
	}
	put(uint64(e.space), p.era, p.eraFirstTerm, p.Term, p.Index, uint64(p.lastWrite.writer.boxTag), p.lastWrite.writer.incarnation, p.lastWrite.seq, p.lastWrite.index, e.outboxBootID)
	for i, s := range e.uncommitted {
		if i > 0 && e.uncommitted[i-1].writer == s.writer {
			put(s.first-e.uncommitted[i-1].last, s.last-s.first)
		} else {
			put(0, uint64(s.writer.boxTag), s.writer.incarnation, s.first, s.last-s.first)
		}
	}
	return b
}

// decodeReadScope takes what pack returns, and no other spelling of it.
func decodeReadScope(packed []byte) (e readScope, ok bool) {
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
	e.position = historyPosition{next(), next(), entry.Position{Term: next(), Index: next()}, lastWriteRef{writerID{uint32(next()), next()}, next(), next()}}
	e.outboxBootID = next()
	for s := (writeRange{}); len(b) > 0; e.uncommitted = append(e.uncommitted, s) {
		if distance := next(); distance > 0 {
			s.first = s.last + distance
		} else {
			s.writer, s.first = writerID{uint32(next()), next()}, next()
		}
		if s.last = s.first + next(); s.last < s.first {
			return readScope{}, false
		}
	}
	if e.uncommitted = mergeRanges(e.uncommitted); !slices.Equal(e.encode(), packed) {
		return readScope{}, false
	}
	return e, true
}

package thumbstore

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"redhen/raftnode/fsm/catalog"
)

// Key names a version of a file, at every box.
type Key uint64

// KeyOf returns the key of a version.
func KeyOf(v catalog.WriteID) Key {
	var room [96]byte
	sum := sha256.Sum256(be.AppendUint64(be.AppendUint64(append(room[:0], v.Box...), v.Inc), v.Seq))
	return Key(be.Uint64(sum[:]))
}

// String returns 16 hex digits.
func (k Key) String() string { return fmt.Sprintf("%016x", uint64(k)) }

// State says how it is with the print of a version.
type State uint8

// The states. They are stored and sent.
const (
	Waits   State = iota // it is still to be made
	Printed              // it was made
	None                 // none can be made
	dropped              // in a record: the entry is no more
)

// Entry is what the bytes of a version tell. It is small: a box has one for each photo in memory.
type Entry struct {
	// Content is equal for equal bytes.
	Content uint64
	// When is the date of package taken, in seconds since 1970; zero for none.
	When int64
	// Length is that of a film, in milliseconds.
	Length uint32
	// Width and Height are those of the upright picture; zero when not known.
	Width, Height uint16

	place place
	gone  uint32 // when it was first missed in the space, in minutes since 1970; zero: it is there

	// Universal says that When is UTC, not the clock on a wall.
	Universal bool
	State     State
	// Tried is the edition of the decoders that found None; zero when none of them was for it.
	Tried uint8
}

func (e Entry) unprinted() Entry {
	e.State, e.place = Waits, place{}
	return e
}

// RecordSize is the length of an entry with its key, on the disk and between boxes.
const RecordSize = 64

const format = 1

var be = binary.BigEndian

func checksum(b []byte) uint32 { return crc32.ChecksumIEEE(b) }

// Append appends the record of an entry for another box.
func Append(b []byte, key Key, e Entry) []byte {
	e.place, e.gone = place{}, 0
	return appendRecord(b, key, e)
}

// Parse reads what Append wrote.
func Parse(b []byte) (key Key, e Entry, ok bool) {
	key, e, ok = parse(b)
	e.place, e.gone = place{}, 0
	return key, e, ok && e.State != dropped
}

func appendRecord(b []byte, key Key, e Entry) []byte {
	r := make([]byte, 4, RecordSize)
	if r[0], r[1], r[2] = format, byte(e.State), e.Tried; e.Universal {
		r[3] = 1
	}
	r = be.AppendUint64(be.AppendUint64(be.AppendUint64(r, uint64(key)), e.Content), uint64(e.When))
	r = be.AppendUint16(be.AppendUint16(be.AppendUint32(r, e.Length), e.Width), e.Height)
	r = be.AppendUint32(be.AppendUint32(be.AppendUint32(r, e.place.at), e.place.size), e.gone)
	r = r[:RecordSize-4] // the rest is for later releases
	return append(b, be.AppendUint32(r, checksum(r))...)
}

func parse(b []byte) (key Key, e Entry, ok bool) {
	if len(b) < RecordSize || b[0] != format || State(b[1]) > dropped || checksum(b[:RecordSize-4]) != be.Uint32(b[RecordSize-4:]) {
		return 0, Entry{}, false
	}
	e = Entry{
		State: State(b[1]), Tried: b[2], Universal: b[3]&1 == 1, Content: be.Uint64(b[12:]), When: int64(be.Uint64(b[20:])),
		Length: be.Uint32(b[28:]), Width: be.Uint16(b[32:]), Height: be.Uint16(b[34:]),
		place: place{be.Uint32(b[36:]), be.Uint32(b[40:])}, gone: be.Uint32(b[44:]),
	}
	return Key(be.Uint64(b[4:])), e, e.place.size <= MaxJPEG
}

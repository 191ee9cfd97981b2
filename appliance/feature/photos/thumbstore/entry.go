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

// KeyForVersion returns the key of a version.
func KeyForVersion(v catalog.WriteID) Key {
	var buf [96]byte
	sum := sha256.Sum256(bigEndian.AppendUint64(bigEndian.AppendUint64(append(buf[:0], v.Box...), v.Incarnation), v.Seq))
	return Key(bigEndian.Uint64(sum[:]))
}

// String returns 16 hex digits.
func (k Key) String() string { return fmt.Sprintf("%016x", uint64(k)) }

// State says how it is with the print of a version.
type State uint8

// The states. They are stored and sent.
const (
	StatePending     State = iota // it is still to be made
	StateGenerated                // it was made
	StateUnavailable              // none can be made
	stateTombstone                // in a record: the entry is no more
)

// Entry is what the bytes of a version tell. It is small: a box has one for each photo in memory.
type Entry struct {
	// ContentHash is equal for equal bytes.
	ContentHash uint64
	// TakenUnix is the date of package taken, in seconds since 1970; zero for none.
	TakenUnix int64
	// DurationMillis is that of a film, in milliseconds.
	DurationMillis uint32
	// Width and Height are those of the upright picture; zero when not known.
	Width, Height uint16

	extent       fileExtent
	missingSince uint32 // when it was first missed in the space, in minutes since 1970; zero: it is there

	// IsUTC says that When is UTC, not the clock on a wall.
	IsUTC bool
	State State
	// DecoderVersion is the edition of the decoders that found None; zero when none of them was for it.
	DecoderVersion uint8
}

func (e Entry) withoutThumbnail() Entry {
	e.State, e.extent = StatePending, fileExtent{}
	return e
}

// RecordSize is the length of an entry with its key, on the disk and between boxes.
const RecordSize = 64

const recordFormat = 1

var bigEndian = binary.BigEndian

func checksum(b []byte) uint32 { return crc32.ChecksumIEEE(b) }

// AppendEntry appends the record of an entry for another box.
func AppendEntry(b []byte, key Key, e Entry) []byte {
	e.extent, e.missingSince = fileExtent{}, 0
	return appendRecord(b, key, e)
}

// ParseEntry reads what Append wrote.
func ParseEntry(b []byte) (key Key, e Entry, ok bool) {
	key, e, ok = parseRecord(b)
	e.extent, e.missingSince = fileExtent{}, 0
	return key, e, ok && e.State != stateTombstone
}

func appendRecord(b []byte, key Key, e Entry) []byte {
	r := make([]byte, 4, RecordSize)
	if r[0], r[1], r[2] = recordFormat, byte(e.State), e.DecoderVersion; e.IsUTC {
		r[3] = 1
	}
	r = bigEndian.AppendUint64(bigEndian.AppendUint64(bigEndian.AppendUint64(r, uint64(key)), e.ContentHash), uint64(e.TakenUnix))
	r = bigEndian.AppendUint16(bigEndian.AppendUint16(bigEndian.AppendUint32(r, e.DurationMillis), e.Width), e.Height)
	r = bigEndian.AppendUint32(bigEndian.AppendUint32(bigEndian.AppendUint32(r, e.extent.blockOffset), e.extent.size), e.missingSince)
	r = r[:RecordSize-4] // the rest is for later releases
	return append(b, bigEndian.AppendUint32(r, checksum(r))...)
}

func parseRecord(b []byte) (key Key, e Entry, ok bool) {
	if len(b) < RecordSize || b[0] != recordFormat || State(b[1]) > stateTombstone || checksum(b[:RecordSize-4]) != bigEndian.Uint32(b[RecordSize-4:]) {
		return 0, Entry{}, false
	}
	e = Entry{
		State: State(b[1]), DecoderVersion: b[2], IsUTC: b[3]&1 == 1, ContentHash: bigEndian.Uint64(b[12:]), TakenUnix: int64(bigEndian.Uint64(b[20:])),
		DurationMillis: bigEndian.Uint32(b[28:]), Width: bigEndian.Uint16(b[32:]), Height: bigEndian.Uint16(b[34:]),
		extent: fileExtent{bigEndian.Uint32(b[36:]), bigEndian.Uint32(b[40:])}, missingSince: bigEndian.Uint32(b[44:]),
	}
	return Key(bigEndian.Uint64(b[4:])), e, e.extent.size <= MaxThumbnailBytes
}

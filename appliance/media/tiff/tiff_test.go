package tiff

import (
	"encoding/binary"
	"testing"
)

func FuzzReadIFD(f *testing.F) {
	f.Add([]byte("MM\x00*\x00\x00\x00\x08\x00\x01\x01\x12\x00\x03\x00\x00\x00\x01\x00\x06\x00\x00\x00\x00\x00\x08"))
	f.Add([]byte("II*\x00\x08\x00\x00\x00\x01\x00\x4a\x01\x04\x00\x02\x00\x00\x00\x08\x00\x00\x00"))
	f.Add(append([]byte("II*\x00\x08\x00\x00\x00\xff\xff"), make([]byte, 64)...))
	f.Fuzz(func(t *testing.T, data []byte) {
		if len(data) < HeaderSize {
			return
		}
		for _, order := range []binary.ByteOrder{binary.BigEndian, binary.LittleEndian} {
			r := Reader{Read: newBytesReadFunc(data), ByteOrder: order, MaxEntries: 4}
			d := r.ReadIFD(r.FirstIFDOffset(data))
			if len(d.Entries) > r.MaxEntries || d.IsComplete && d.HasTooManyEntries {
				t.Fatalf("got %+v", d)
			}
			for _, e := range d.Entries {
				offset, size := e.ValueRange()
				values := r.ReadInts(offset, size, e.ValueSize())
				if values != nil && int64(len(values)) != e.ValueCount() || min(offset, size, e.IntValue()) < 0 {
					t.Fatalf("entry %x has the values %v in %d bytes at %d", e.Raw, values, size, offset)
				}
			}
		}
	})
}

// newBytesReadFunc returns a function for [Reader.Read] that reads from data.
func newBytesReadFunc(data []byte) func(at, n int64) []byte {
	return func(at, n int64) []byte {
		if at < 0 || n < 0 || at > int64(len(data))-n {
			return nil
		}
		return data[at : at+n]
	}
}

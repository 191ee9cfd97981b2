package zipstream

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math"
)

// DiscardFile takes back the file that is being written. What was sent of it cannot be called back,
// but the list at the end, by which zips are unpacked, will not have it; and who reads from
// the front finds its checksum wrong.
func (z *Writer) DiscardFile() error {
	z.discarded[z.entryCount-1] = true
	_, err := z.deflaters[z.compress].Write([]byte{0}) // past the checksum
	return err
}

// countingWriter counts what is sent, or holds it back.
type countingWriter struct {
	w            io.Writer
	bytesWritten uint64
	buffer       *bytes.Buffer // nil: nothing is
}

func (l *countingWriter) Write(b []byte) (int, error) {
	if l.buffer != nil {
		return l.buffer.Write(b)
	}
	l.bytesWritten += uint64(len(b))
	return l.w.Write(b)
}

// closeOmittingDiscarded writes the list at the end without what was dropped, which archive/zip cannot.
func (z *Writer) closeOmittingDiscarded() error {
	if _, err := z.zip.Create("_/"); err != nil { // ends the last file: only the list follows
		return err
	}
	err := z.zip.Flush()
	z.output.buffer = new(bytes.Buffer)
	if err := errors.Join(err, z.zip.Close()); err != nil {
		return err
	}
	le, rest := binary.LittleEndian, z.output.buffer.Bytes()
	directory := rest[:0]
	for i := range z.entryCount { // APPNOTE 4.3.12: 46 bytes, a name, extra fields and a comment
		size := 46 + int(le.Uint16(rest[28:])) + int(le.Uint16(rest[30:])) + int(le.Uint16(rest[32:]))
		if !z.discarded[i] {
			directory = append(directory, rest[:size]...)
		}
		rest = rest[size:]
	}
	_, err = z.output.w.Write(appendDirectoryEnd(directory, uint64(z.entryCount-len(z.discarded)), z.output.bytesWritten))
	return err
}

// appendDirectoryEnd adds what follows a list of n entries that begins at an offset (APPNOTE 4.3.14 to 16).
func appendDirectoryEnd(b []byte, n, offset uint64) []byte {
	le, size := binary.LittleEndian, uint64(len(b))
	if n >= math.MaxUint16 || max(size, offset) >= math.MaxUint32 {
		b = le.AppendUint64(append(b, "PK\x06\x06"...), 44)
		b = append(b, 45, 0, 45, 0) // versions
		for _, v := range []uint64{0, n, n, size, offset} {
			b = le.AppendUint64(b, v)
		}
		b = le.AppendUint32(le.AppendUint64(append(b, "PK\x06\x07\x00\x00\x00\x00"...), offset+size), 1)
		n, size, offset = math.MaxUint16, math.MaxUint32, math.MaxUint32
	}
	b = append(b, "PK\x05\x06\x00\x00\x00\x00"...)
	b = le.AppendUint16(le.AppendUint16(b, uint16(n)), uint16(n))
	b = le.AppendUint32(le.AppendUint32(b, uint32(size)), uint32(offset))
	return append(b, 0, 0) // no comment
}

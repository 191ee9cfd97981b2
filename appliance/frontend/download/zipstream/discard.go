package zipstream

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math"
)

// DiscardFile withdraws the file that is being written. The bytes that were already sent cannot be
// recalled. However, the central directory, which most extractors use, will omit the file, and an
// extractor that reads sequentially will find that the file's checksum is wrong.
func (writer *Writer) DiscardFile() error {
	writer.discardedEntries[writer.entryCount-1] = true
	_, err := writer.deflaters[writer.compressCurrentFile].Write([]byte{0}) // an extra byte that is not checksummed, so the file's checksum fails
	return err
}

// countingWriter counts the bytes that it writes to w. If it has a buffer, it collects the bytes
// there instead.
type countingWriter struct {
	w            io.Writer
	bytesWritten uint64
	buffer       *bytes.Buffer // nil while bytes are passed through
}

func (w *countingWriter) Write(b []byte) (int, error) {
	if w.buffer != nil {
		return w.buffer.Write(b)
	}
	w.bytesWritten += uint64(len(b))
	return w.w.Write(b)
}

// closeOmittingDiscarded finishes the archive with a central directory that omits the discarded
// files, which archive/zip cannot do.
func (writer *Writer) closeOmittingDiscarded() error {
	if _, err := writer.zip.Create("_/"); err != nil { // a dummy entry ends the last file, so Close writes only directory data
		return err
	}
	err := writer.zip.Flush()
	writer.output.buffer = new(bytes.Buffer)
	if err := errors.Join(err, writer.zip.Close()); err != nil {
		return err
	}
	le, rest := binary.LittleEndian, writer.output.buffer.Bytes()
	directory := rest[:0]
	for i := range writer.entryCount { // APPNOTE 4.3.12: a directory entry is 46 bytes plus name, extra fields and comment
		size := 46 + int(le.Uint16(rest[28:])) + int(le.Uint16(rest[30:])) + int(le.Uint16(rest[32:]))
		if !writer.discardedEntries[i] {
			directory = append(directory, rest[:size]...)
		}
		rest = rest[size:]
	}
	_, err = writer.output.w.Write(appendDirectoryEnd(directory, uint64(writer.entryCount-len(writer.discardedEntries)), writer.output.bytesWritten))
	return err
}

// appendDirectoryEnd appends the end-of-central-directory records to b, a central directory of n
// entries that starts at offset (APPNOTE 4.3.14 to 4.3.16). It adds the ZIP64 records if they are
// needed.
func appendDirectoryEnd(b []byte, n, offset uint64) []byte {
	le, size := binary.LittleEndian, uint64(len(b))
	if n >= math.MaxUint16 || max(size, offset) >= math.MaxUint32 {
		b = le.AppendUint64(append(b, "PK\x06\x06"...), 44)
		b = append(b, 45, 0, 45, 0) // version made by, version needed to extract
		for _, v := range []uint64{0, n, n, size, offset} {
			b = le.AppendUint64(b, v)
		}
		b = le.AppendUint32(le.AppendUint64(append(b, "PK\x06\x07\x00\x00\x00\x00"...), offset+size), 1)
		n, size, offset = math.MaxUint16, math.MaxUint32, math.MaxUint32
	}
	b = append(b, "PK\x05\x06\x00\x00\x00\x00"...)
	b = le.AppendUint16(le.AppendUint16(b, uint16(n)), uint16(n))
	b = le.AppendUint32(le.AppendUint32(b, uint32(size)), uint32(offset))
	return append(b, 0, 0) // the archive comment is empty
}

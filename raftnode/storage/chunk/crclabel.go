package chunk

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"

	"redhen/raftnode/storage/vfs"
)

// crcLabel is the CRC-32C of a chunk's contents followed by its hash. It is stored as metadata of a
// large chunk's file (see [vfs.LabeledFile]). Small chunks have none, which is represented by nil.
//
// The label lets [Store.Get] detect corruption at a tenth of the cost of SHA-256, or a fiftieth on
// a processor without SHA instructions, such as that of the Raspberry Pi 4. The CRC always detects
// corruption that is confined to 32 bits, and misses other corruption once in 2³² cases.
// [Store.Verify] and the boxes that receive a chunk check the hash instead.
//
// Invariant: a label is computed only from data that was seen to match the hash. It is therefore
// correct no matter what happens to the file or which release writes it. A missing or mismatched
// label does not mean that the chunk is corrupt. The hash decides in that case.
type crcLabel []byte

// crcLabelDiskBytes is the disk space in bytes that the extended attribute with a chunk's CRC may
// use. The attribute takes one block if it does not fit in the inode.
const crcLabelDiskBytes = 4 << 10

// contentCRC is the CRC-32C of a large chunk. It is computed before the SHA-256 hash is computed or
// checked. In the opposite order, a bit that flips in memory between the two steps would give
// corrupt data a valid CRC.
type contentCRC struct {
	crc          uint32
	isLargeChunk bool
}

func computeContentCRC(b []byte) contentCRC {
	if len(b) < minLargeChunkSize {
		return contentCRC{}
	}
	return contentCRC{crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)), true}
}

func (c contentCRC) label(h Hash) crcLabel {
	if !c.isLargeChunk {
		return nil
	}
	return binary.BigEndian.AppendUint32(nil, crc32.Update(c.crc, crc32.MakeTable(crc32.Castagnoli), h[:]))
}

// matchesFile reports whether the CRC that is stored in the file's metadata equals c.
func (c crcLabel) matchesFile(f vfs.File) bool {
	l, ok := f.(vfs.LabeledFile)
	return ok && c != nil && bytes.Equal(l.Label(), c)
}

// setCRCLabel stores a chunk's CRC in the metadata of its file, if there is enough free space and
// the file system supports such metadata.
func (s *Store) setCRCLabel(f vfs.File, st crcLabel) {
	if l, ok := f.(vfs.LabeledFile); ok && st != nil && s.SpaceDeficit(crcLabelDiskBytes) == 0 {
		_ = l.SetLabel(st) // without the CRC, reads verify the slower SHA-256 hash instead
	}
}

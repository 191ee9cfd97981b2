package chunk

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"os"

	"redhen/raftnode/storage/vfs"
)

// A stamp says which CRC-32C the bytes of a name have: that of the bytes and the name behind them. It is the label of
// a large chunk's file, and lets Get find rot at a tenth of the cost of SHA-256, or a fiftieth where the processor has no
// instructions for that, as in a Raspberry Pi 4. Damage within 32 bits never passes it, other damage once in 2³² times;
// Verify and the boxes that are sent a chunk go by the name.
//
// Invariant: a stamp is made only of bytes that were seen to have the name. So it is true whatever becomes of the file,
// and whichever release writes it. One that is missing or does not fit condemns nothing: then the name decides.
//
// Small chunks have none (nil).
type crcLabel []byte

// crcLabelDiskBytes is what a stamp may take of the disk, in bytes: a block, where an inode has no room for it.
const crcLabelDiskBytes = 4 << 10

// contentCRC is the CRC-32C of a large chunk. It is taken before the name is worked out or checked: a bit that
// turns in memory between the two must not get a stamp.
type contentCRC struct {
	crc     uint32
	isLarge bool
}

func computeContentCRC(b []byte) contentCRC {
	if len(b) < minLargeChunkSize {
		return contentCRC{}
	}
	return contentCRC{crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)), true}
}

func (c contentCRC) label(h Hash) crcLabel {
	if !c.isLarge {
		return nil
	}
	return binary.BigEndian.AppendUint32(nil, crc32.Update(c.crc, crc32.MakeTable(crc32.Castagnoli), h[:]))
}

// matchesFile reports whether a file bears the stamp.
func (st crcLabel) matchesFile(f vfs.File) bool {
	l, ok := f.(vfs.LabeledFile)
	return ok && st != nil && bytes.Equal(l.Label(), st)
}

// setCRCLabel puts a stamp on a file, if there is room and the file system can.
func (s *Store) setCRCLabel(f vfs.File, st crcLabel) {
	if l, ok := f.(vfs.LabeledFile); ok && st != nil && s.SpaceDeficit(crcLabelDiskBytes) == 0 {
		_ = l.SetLabel(st) // without it the chunk is read more slowly
	}
}

// labelNewChunk is setCRCLabel for a chunk that was just put.
func (s *Store) labelNewChunk(h Hash, c contentCRC) {
	if !c.isLarge {
		return
	}
	f, err := s.cfg.FS.OpenFile(s.prefixDirOf(h).chunkPath(h), os.O_RDONLY)
	if err != nil {
		return
	}
	defer f.Close()
	if st := c.label(h); !st.matchesFile(f) {
		s.setCRCLabel(f, st)
	}
}

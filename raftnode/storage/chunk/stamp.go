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
type stamp []byte

// stampRoom is what a stamp may take of the disk, in bytes: a block, where an inode has no room for it.
const stampRoom = 4 << 10

// checksum is the CRC-32C of a large chunk. It is taken before the name is worked out or checked: a bit that
// turns in memory between the two must not get a stamp.
type checksum struct {
	crc   uint32
	large bool
}

func checksumOf(b []byte) checksum {
	if len(b) < large {
		return checksum{}
	}
	return checksum{crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)), true}
}

func (c checksum) stamp(h Hash) stamp {
	if !c.large {
		return nil
	}
	return binary.BigEndian.AppendUint32(nil, crc32.Update(c.crc, crc32.MakeTable(crc32.Castagnoli), h[:]))
}

// isOn reports whether a file bears the stamp.
func (st stamp) isOn(f vfs.File) bool {
	l, ok := f.(vfs.Labelled)
	return ok && st != nil && bytes.Equal(l.Label(), st)
}

// stampFile puts a stamp on a file, if there is room and the file system can.
func (s *Store) stampFile(f vfs.File, st stamp) {
	if l, ok := f.(vfs.Labelled); ok && st != nil && s.Lacks(stampRoom) == 0 {
		_ = l.SetLabel(st) // without it the chunk is read more slowly
	}
}

// stampChunk is stampFile for a chunk that was just put.
func (s *Store) stampChunk(h Hash, c checksum) {
	if !c.large {
		return
	}
	f, err := s.cfg.FS.OpenFile(s.folder(h).name(h), os.O_RDONLY)
	if err != nil {
		return
	}
	defer f.Close()
	if st := c.stamp(h); !st.isOn(f) {
		s.stampFile(f, st)
	}
}

// Package mkext4 creates an empty ext4 file system, in about the same time for any size.
//
// Like mke2fs, it leaves the bitmaps and inode tables of unused block groups for the kernel to
// initialize. It therefore writes only the journal and three copies of the group descriptors: 32 MiB
// plus 1.5 MiB per TiB. The ext4 package of go-diskfs writes every group, which takes a Raspberry Pi
// many minutes for a large disk.
package mkext4

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"hash/crc32"
	"io"
	"time"
)

// SuperblockOffset is the position of the superblock. ext4 does not use the bytes before it.
const SuperblockOffset = 1024

// Create writes a file system of at most size bytes to dst, whose earlier content does not matter.
// It leaves the first [SuperblockOffset] bytes unchanged, and does not sync. The label is cut to 16
// bytes.
func Create(dst io.WriterAt, size int64, label string) error {
	g, err := newGeometry(size)
	if err != nil {
		return err
	}
	return create(dst, g, label)
}

// CreateForSmallFiles is like [Create], with one inode for every 8 KiB instead of 32 KiB. The size
// must be below 32 TiB, and [Grow] does not support the result.
func CreateForSmallFiles(dst io.WriterAt, size int64, label string) error {
	g, err := newGeometry(size)
	if err != nil {
		return err
	}
	g.hasSmallFiles = true
	return create(dst, g.withWholeMetadata(), label)
}

func create(dst io.WriterAt, g geometry, label string) error {
	f := &formatter{geometry: g, dst: dst, now: uint32(time.Now().Unix())}
	rand.Read(f.uuid[:])                                            // never fails
	f.uuid[6], f.uuid[8] = f.uuid[6]&0x0f|0x40, f.uuid[8]&0x3f|0x80 // version 4 (RFC 9562)
	f.checksumSeed = crc32c(initialCRC, f.uuid[:])

	f.writeJournal()
	f.writeDirectory(g.rootDir(), rootInode, directoryItem{"lost+found", lostFoundInode})
	f.writeDirectory(g.lostFoundDir(), lostFoundInode)
	f.writeInodes()
	var descriptors []byte
	for group := range g.groups {
		descriptors = append(descriptors, f.writeGroup(group)...)
	}
	f.writeSuperblocks(label, padToBlocks(descriptors))
	return f.err
}

// formatter writes the parts of one file system.
type formatter struct {
	geometry
	dst          io.WriterAt
	err          error // the first failed write; later writes are skipped
	uuid         [16]byte
	checksumSeed uint32 // the CRC of uuid, with which most checksums begin (checksums.rst)
	now          uint32 // in seconds since 1970
}

func (f *formatter) writeAt(offset int64, b []byte) {
	if f.err == nil {
		_, f.err = f.dst.WriteAt(b, offset)
	}
}

// writeJournal writes an empty journal. It zeroes all of it, because the kernel could otherwise
// replay transactions that an earlier file system left there.
func (f *formatter) writeJournal() {
	zeros := make([]byte, 1<<20)
	for at := int64(0); at < f.journalBlocks()*blockSize; at += int64(len(zeros)) {
		f.writeAt(f.journal()*blockSize+at, zeros)
	}
	f.writeAt(f.journal()*blockSize, padToBlocks(encode(binary.BigEndian, journalSuperblock{
		Magic: journalMagic, Blocktype: journalSuperblockV2, Blocksize: blockSize, Maxlen: uint32(f.journalBlocks()),
		First: 1, Sequence: 1, UUID: f.uuid, NrUsers: 1,
	})))
}

// directoryItem is a subdirectory as its parent lists it.
type directoryItem struct {
	name  string
	inode uint32
}

// writeDirectory writes the only block of the directory with the inode self, whose parent is the
// root directory.
func (f *formatter) writeDirectory(block int64, self uint32, children ...directoryItem) {
	items := append([]directoryItem{{".", self}, {"..", rootInode}}, children...)
	var b []byte
	for i, item := range items {
		length := (8 + len(item.name) + 3) &^ 3
		if i == len(items)-1 {
			length = blockSize - dirTailSize - len(b) // the last entry spans the free space
		}
		record := make([]byte, length)
		header := encodeLE(dirEntry{item.inode, uint16(length), uint8(len(item.name)), fileTypeDirectory})
		copy(record, append(header, item.name...))
		b = append(b, record...)
	}
	checksum := crc32c(f.inodeChecksumSeed(self), b)
	b = append(b, encodeLE(dirEntry{RecLen: dirTailSize, FileType: fileTypeChecksum})...)
	f.writeAt(block*blockSize, binary.LittleEndian.AppendUint32(b, checksum))
}

// writeInodes writes the first block of the first inode table, which holds all inodes in use.
func (f *formatter) writeInodes() {
	table := make([]byte, blockSize)
	put := func(number uint32, mode, links uint16, start, blocks int64) {
		n := inode{
			Mode: mode, LinksCount: links, Atime: f.now, Ctime: f.now, Mtime: f.now, ExtraIsize: extraInodeSize,
			SizeLo: uint32(blocks * blockSize), BlocksLo: uint32(blocks * blockSize / 512),
			Flags: inodeUsesExtents, Block: singleExtent(start, blocks),
		}
		n.ChecksumLo, n.ChecksumHi = split32(crc32c(f.inodeChecksumSeed(number), encodeLE(n)))
		copy(table[(number-1)*inodeSize:], encodeLE(n))
	}
	put(rootInode, modeDirectory|0o755, 3, f.rootDir(), 1)
	put(journalInode, modeRegular|0o600, 1, f.journal(), f.journalBlocks())
	put(lostFoundInode, modeDirectory|0o700, 2, f.lostFoundDir(), 1)
	f.writeAt(f.inodeTable(0)*blockSize, table)
}

// inodeChecksumSeed returns the CRC with which the checksums of an inode and its blocks begin.
func (f *formatter) inodeChecksumSeed(number uint32) uint32 {
	const generation = 0
	return crc32c(f.checksumSeed, encodeLE([2]uint32{number, generation}))
}

// writeGroup writes those bitmaps of a group that the kernel cannot derive, and returns the group's
// encoded descriptor.
func (f *formatter) writeGroup(group int64) []byte {
	d := groupDescriptor{
		FreeBlocksCountLo: uint16(f.freeBlocks(group)), FreeInodesCountLo: uint16(f.groupInodes()),
		Flags: groupInodeUninit | groupBlockUninit,
	}
	d.BlockBitmapLo, d.BlockBitmapHi = split64(f.blockBitmap(group))
	d.InodeBitmapLo, d.InodeBitmapHi = split64(f.inodeBitmap(group))
	d.InodeTableLo, d.InodeTableHi = split64(f.inodeTable(group))
	if group == 0 || group == f.groups-1 { // e2fsck requires the last group's block bitmap
		bits := bitmap(f.usedBlocks(group), f.blocksIn(group))
		f.writeAt(f.blockBitmap(group)*blockSize, bits)
		d.Flags &^= groupBlockUninit
		d.BlockBitmapCsumLo, d.BlockBitmapCsumHi = split32(crc32c(f.checksumSeed, bits))
	}
	if group == 0 {
		bits := bitmap(lostFoundInode, f.groupInodes())
		f.writeAt(f.inodeBitmap(group)*blockSize, bits)
		d.Flags &^= groupInodeUninit
		d.InodeBitmapCsumLo, d.InodeBitmapCsumHi = split32(crc32c(f.checksumSeed, bits[:f.groupInodes()/8]))
		d.FreeInodesCountLo -= lostFoundInode
		d.UsedDirsCountLo = 2
	}
	d.ItableUnusedLo = d.FreeInodesCountLo
	return f.encodeDescriptor(group, d)
}

// encodeDescriptor returns the bytes of a group descriptor, with its checksum.
func (f *formatter) encodeDescriptor(group int64, d groupDescriptor) []byte {
	d.Checksum = 0
	b := encodeLE(d)
	checksum := crc32c(crc32c(f.checksumSeed, encodeLE(uint32(group))), b)
	binary.LittleEndian.PutUint16(b[descriptorChecksumOffset:], uint16(checksum))
	return b
}

// writeSuperblocks writes all copies of the superblock, each followed by the group descriptors.
func (f *formatter) writeSuperblocks(label string, descriptors []byte) {
	s := superblock{
		Magic: superblockMagic, RevLevel: dynamicRevision, State: stateClean, Errors: errorsRemountRO, UUID: f.uuid,
		FeatureCompat: featureCompat, FeatureIncompat: featureIncompat, FeatureROCompat: featureROCompat,
		LogBlockSize: 2, LogClusterSize: 2, BlocksPerGroup: blocksPerGroup, ClustersPerGroup: blocksPerGroup, // 1024<<2 bytes
		DescSize: descriptorSize, BackupBgs: f.backupGroups(), ChecksumType: checksumCRC32C,
		InodesPerGroup: uint32(f.groupInodes()), InodesCount: uint32(f.groups * f.groupInodes()), FirstIno: lostFoundInode,
		InodeSize: inodeSize, MinExtraIsize: extraInodeSize, WantExtraIsize: extraInodeSize,
		JournalInum: journalInode, JnlBackupType: 1, JnlBlocks: singleExtent(f.journal(), f.journalBlocks()),
		JnlSize: uint32(f.journalBlocks() * blockSize), DefHashVersion: hashHalfMD4, Flags: flagUnsignedHash,
		MkfsTime: f.now, Wtime: f.now, Lastcheck: f.now, MaxMntCount: 0xFFFF, // no check after a number of mounts
	}
	copy(s.VolumeName[:], label)
	rand.Read(s.HashSeed[:]) // never fails
	var freeBlocks int64
	for group := range f.groups {
		freeBlocks += f.freeBlocks(group)
	}
	s.BlocksCountLo, s.BlocksCountHi = split64(f.blocks)
	s.FreeBlocksCountLo, s.FreeBlocksCountHi = split64(freeBlocks)
	s.FreeInodesCount = s.InodesCount - lostFoundInode
	for group := f.groups - 1; group >= 0; group-- { // the primary superblock comes last
		if !f.hasSuperblock(group) {
			continue
		}
		s.BlockGroupNr = uint16(min(group, 0xFFFF))
		b := encodeLE(s)
		binary.LittleEndian.PutUint32(b[len(b)-4:], crc32c(initialCRC, b[:len(b)-4]))
		start := group * blocksPerGroup * blockSize
		f.writeAt(start+blockSize, descriptors)
		f.writeAt(max(start, SuperblockOffset), b)
	}
}

// singleExtent returns the extent tree of a file that consists of consecutive blocks.
func singleExtent(start, blocks int64) extentTree {
	return extentTree{Magic: extentMagic, Entries: 1, Max: 4, Len: uint16(blocks), StartLo: uint32(start)}
}

// bitmap returns the bitmap block for total items, of which the first used are in use. The bits
// past the last item are set, as ext4 requires.
func bitmap(used, total int64) []byte {
	b := bytes.Repeat([]byte{0xFF}, blockSize)
	for i := used; i < total; i++ {
		b[i/8] &^= 1 << (i % 8)
	}
	return b
}

const initialCRC = 0xFFFFFFFF

// crc32c continues a checksum as the kernel does, without the inversions of package crc32.
func crc32c(crc uint32, b []byte) uint32 {
	return ^crc32.Update(^crc, crc32.MakeTable(crc32.Castagnoli), b)
}

// encode returns the bytes of v, which must have a fixed size.
func encode(order binary.ByteOrder, v any) []byte {
	b, err := binary.Append(nil, order, v)
	if err != nil {
		panic(err) // v is one of this package's structures
	}
	return b
}

func encodeLE(v any) []byte { return encode(binary.LittleEndian, v) }

// padToBlocks appends zeros to b until it fills whole blocks.
func padToBlocks(b []byte) []byte { return append(b, make([]byte, -len(b)&(blockSize-1))...) }

func split32(v uint32) (lo, hi uint16) { return uint16(v), uint16(v >> 16) }
func split64(v int64) (lo, hi uint32)  { return uint32(v), uint32(v >> 32) }

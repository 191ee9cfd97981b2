package mkext4

import (
	"encoding/binary"
	"io"
	"math/bits"
)

// The kernel cannot resize a file system that has the feature sparse_super2 (ext4_resize_begin in
// fs/ext4/resize.c), so Grow appends block groups itself. The table of group descriptors has no
// spare blocks. Further descriptors therefore go into the new groups, which is the feature meta_bg
// (blockgroup.rst, "Meta Block Groups").

const (
	descriptorsPerBlock = blockSize / descriptorSize
	incompatMetaBG      = 0x10
)

// Device is a partition that [Grow] can change. *os.File implements it.
type Device interface {
	io.ReaderAt
	io.WriterAt
	Sync() error
}

// Grow extends an unmounted file system that [Create] has made to at most size bytes, and reports
// whether it did. It leaves alone any other file system, one that has errors, and one that would
// gain no block group. The error may be [ErrNeedsRecovery].
//
// After a power cut, Grow must run again before the file system is mounted.
func Grow(dev Device, size int64) (grown bool, err error) {
	var raw [SuperblockSize]byte
	if _, err := dev.ReadAt(raw[:], SuperblockOffset); err != nil {
		return false, err
	}
	s, err := decodeSuperblock(&raw)
	if err != nil {
		return false, err
	}
	old := geometry{blocks: int64(s.BlocksCountHi)<<32 | int64(s.BlocksCountLo), groups: int64(s.InodesCount / inodesPerGroup)}
	g := geometry{blocks: min(size, MaxSize) / blockSize, firstMetaBlock: old.descriptorBlocks()}
	if s.FeatureIncompat&incompatMetaBG != 0 {
		g.firstMetaBlock = int64(s.FirstMetaBg)
	}
	if g = g.withWholeMetadata(); g.groups <= old.groups || !s.canGrow() {
		return false, nil
	}
	if s.FeatureIncompat&incompatRecover != 0 {
		return false, ErrNeedsRecovery
	}
	f := grower{formatter: formatter{geometry: g, dst: dev, checksumSeed: crc32c(initialCRC, s.UUID[:])}, dev: dev, old: old, super: s}
	f.addGroups()
	f.writeGrownSuperblocks(raw)
	return f.err == nil, f.err
}

// canGrow reports whether the file system has no errors and has the layout that Create writes.
func (s *superblock) canGrow() bool {
	const optional = incompatRecover | incompatEncrypt | incompatMetaBG
	return s.State == stateClean && s.FeatureCompat == featureCompat && s.FeatureROCompat == featureROCompat &&
		s.FeatureIncompat|optional == featureIncompat|optional && s.DescSize == descriptorSize &&
		s.LogBlockSize == 2 && s.BlocksPerGroup == blocksPerGroup && s.InodesPerGroup == inodesPerGroup && s.InodeSize == inodeSize
}

// grower holds the state of one call of [Grow]. The formatter has the new geometry.
type grower struct {
	formatter
	dev        Device
	old        geometry
	super      superblock // before the change
	addedSpace int64      // free blocks
}

func (f *grower) readBlock(block int64) []byte {
	b := make([]byte, blockSize)
	if f.err == nil {
		_, f.err = f.dev.ReadAt(b, block*blockSize)
	}
	return b
}

func (f *grower) sync() {
	if f.err == nil {
		f.err = f.dev.Sync()
	}
}

// descriptorLocations returns where the nth block of group descriptors is: the primary copy first,
// and then the backups.
func (f *grower) descriptorLocations(n int64) (blocks []int64) {
	if n < f.firstMetaBlock {
		for i, group := range [3]uint32{0, f.super.BackupBgs[0], f.super.BackupBgs[1]} {
			if i == 0 || group != 0 {
				blocks = append(blocks, int64(group)*blocksPerGroup+1+n)
			}
		}
		return blocks
	}
	for group := n * descriptorsPerBlock; group < min(f.groups, (n+1)*descriptorsPerBlock); group++ {
		if f.hasMetaDescriptors(group) {
			blocks = append(blocks, group*blocksPerGroup)
		}
	}
	return blocks
}

// addGroups writes the new groups and their descriptors. It works backwards, so that the existing
// file system changes only with the last few writes.
func (f *grower) addGroups() {
	last := f.old.groups - 1
	for n := f.descriptorBlocks() - 1; n >= last/descriptorsPerBlock; n-- {
		locations, first := f.descriptorLocations(n), n*descriptorsPerBlock
		block := make([]byte, blockSize)
		if first <= last {
			block = f.readBlock(locations[0])
		}
		for group := max(first, last+1); group < min(f.groups, first+descriptorsPerBlock); group++ {
			copy(block[(group-first)*descriptorSize:], f.writeGroup(group))
			f.addedSpace += f.freeBlocks(group)
		}
		if first <= last {
			f.sync()
			f.fillGroup(last, block[(last-first)*descriptorSize:][:descriptorSize])
		}
		for _, at := range locations {
			f.writeAt(at*blockSize, block)
		}
	}
	f.sync()
}

// fillGroup extends the formerly last group to the full length, and updates its descriptor in place.
func (f *grower) fillGroup(group int64, descriptor []byte) {
	var d groupDescriptor
	binary.Decode(descriptor, binary.LittleEndian, &d) // the size is right
	at := int64(d.BlockBitmapHi)<<32 | int64(d.BlockBitmapLo)
	used := f.readBlock(at)
	for i := f.old.blocksIn(group); i < blocksPerGroup; i++ {
		used[i/8] &^= 1 << (i % 8)
		f.addedSpace++
	}
	d.FreeBlocksCountLo = 0
	for _, b := range used {
		d.FreeBlocksCountLo += uint16(bits.OnesCount8(^b))
	}
	d.BlockBitmapCsumLo, d.BlockBitmapCsumHi = split32(crc32c(f.checksumSeed, used))
	f.writeAt(at*blockSize, used)
	copy(descriptor, f.encodeDescriptor(group, d))
}

// writeGrownSuperblocks updates all copies of the superblock. It edits the raw bytes, because the
// kernel has set fields that the type superblock lacks.
func (f *grower) writeGrownSuperblocks(raw [SuperblockSize]byte) {
	const overheadOffset, checksumOffset = 0x248, SuperblockSize - 4
	s, addedInodes := f.super, uint32((f.groups-f.old.groups)*inodesPerGroup)
	s.InodesCount, s.FreeInodesCount = s.InodesCount+addedInodes, s.FreeInodesCount+addedInodes
	s.BlocksCountLo, s.BlocksCountHi = split64(f.blocks)
	s.FreeBlocksCountLo, s.FreeBlocksCountHi = split64(int64(s.FreeBlocksCountHi)<<32 + int64(s.FreeBlocksCountLo) + f.addedSpace)
	if f.descriptorBlocks() > f.firstMetaBlock {
		s.FeatureIncompat, s.FirstMetaBg = s.FeatureIncompat|incompatMetaBG, uint32(f.firstMetaBlock)
	}
	clear(raw[overheadOffset:][:4]) // the kernel recomputes it
	before := encodeLE(f.super)
	for i, group := range [3]uint32{s.BackupBgs[0], s.BackupBgs[1], 0} { // the primary superblock comes last
		if group == 0 && i < 2 {
			continue
		}
		b := raw
		s.BlockGroupNr = uint16(min(group, 0xFFFF))
		for at, changed := range encodeLE(s) {
			b[at] ^= before[at] ^ changed
		}
		binary.LittleEndian.PutUint32(b[checksumOffset:], crc32c(initialCRC, b[:checksumOffset]))
		f.writeAt(max(int64(group)*blocksPerGroup*blockSize, SuperblockOffset), b[:])
	}
	f.sync()
}

package mkext4

import "fmt"

const (
	blockSize      = 4096
	blocksPerGroup = 8 * blockSize // one bitmap block has a bit for each block of a group
	descriptorSize = 64
	inodeSize      = 256

	// inodesPerGroup gives one inode to every 32 KiB. A box stores the content of files up to 16 KiB
	// in its database and all other content in files of at most 1 MiB, so a disk runs out of space
	// first unless nearly all of a user's files are between 16 and 32 KiB.
	inodesPerGroup   = 4096
	inodeTableBlocks = inodesPerGroup * inodeSize / blockSize

	// MinSize and MaxSize bound the size of a file system, in bytes. MaxSize, just under 128 TiB,
	// follows from ext4's 32-bit inode numbers.
	MinSize = 32 << 20
	MaxSize = (1<<32/inodesPerGroup - 1) * blocksPerGroup * blockSize
)

// geometry says where the structures of a file system are. ext4 divides a file system into block
// groups. Each group begins with its metadata, in this order:
//
//	superblock and group descriptors (only in the first group and the backup groups)
//	block bitmap, inode bitmap, inode table
//
// In the first group, the root directory, lost+found and the journal follow.
type geometry struct {
	blocks, groups int64
	// firstMetaBlock is zero in a new file system. Otherwise the geometry describes only the groups
	// that [Grow] adds, and this is the length of the table that follows the superblock.
	firstMetaBlock int64
	hasSmallFiles  bool // selects four times as many inodes
}

// groupInodes returns the number of inodes in each group.
func (g geometry) groupInodes() int64 {
	if g.hasSmallFiles {
		return 4 * inodesPerGroup
	}
	return inodesPerGroup
}

func (g geometry) groupInodeBlocks() int64 {
	return g.groupInodes() / inodesPerGroup * inodeTableBlocks
}

// newGeometry returns the geometry of a file system of at most size bytes.
func newGeometry(size int64) (geometry, error) {
	if size < MinSize || size > MaxSize {
		return geometry{}, fmt.Errorf("the size must be between 32 MiB and 128 TiB, and is %d MiB", size>>20)
	}
	return geometry{blocks: size / blockSize}.withWholeMetadata(), nil
}

// withWholeMetadata counts the groups, and drops the last one if it is too short for its metadata.
func (g geometry) withWholeMetadata() geometry {
	g.groups = (g.blocks + blocksPerGroup - 1) / blocksPerGroup
	if last := g.groups - 1; g.freeBlocks(last) <= 0 {
		g.blocks, g.groups = last*blocksPerGroup, last
	}
	return g
}

// backupGroups returns the groups that hold a copy of the superblock and the group descriptors:
// the second and the last. A zero means that there is no such group.
func (g geometry) backupGroups() [2]uint32 {
	if g.groups <= 2 {
		return [2]uint32{0, uint32(g.groups - 1)}
	}
	return [2]uint32{1, uint32(g.groups - 1)}
}

func (g geometry) hasSuperblock(group int64) bool {
	return g.firstMetaBlock == 0 && (group <= 1 || group == g.groups-1)
}

// hasMetaDescriptors reports whether a group that [Grow] adds begins with a block of group
// descriptors. The first, second and last of the groups that such a block describes have a copy.
func (g geometry) hasMetaDescriptors(group int64) bool {
	i := group % descriptorsPerBlock
	return g.firstMetaBlock > 0 && group/descriptorsPerBlock >= g.firstMetaBlock && (i <= 1 || i == descriptorsPerBlock-1)
}

// descriptorBlocks returns the length of the table of group descriptors.
func (g geometry) descriptorBlocks() int64 {
	return (g.groups*descriptorSize + blockSize - 1) / blockSize
}

// blockBitmap returns the number of the block that holds a group's block bitmap.
func (g geometry) blockBitmap(group int64) int64 {
	if g.hasSuperblock(group) {
		return group*blocksPerGroup + 1 + g.descriptorBlocks()
	}
	if g.hasMetaDescriptors(group) {
		return group*blocksPerGroup + 1
	}
	return group * blocksPerGroup
}

func (g geometry) inodeBitmap(group int64) int64 { return g.blockBitmap(group) + 1 }
func (g geometry) inodeTable(group int64) int64  { return g.blockBitmap(group) + 2 }

// These three return the first block of each file in a new file system.
func (g geometry) rootDir() int64      { return g.inodeTable(0) + g.groupInodeBlocks() }
func (g geometry) lostFoundDir() int64 { return g.rootDir() + 1 }
func (g geometry) journal() int64      { return g.rootDir() + 2 }

// journalBlocks returns the length of the journal: 4 MiB, which is the minimum, on a file system
// below 1 GiB, and otherwise 32 MiB. The journal has to be zeroed, so a longer one on larger disks
// would make them slower to format.
func (g geometry) journalBlocks() int64 {
	if g.blocks*blockSize < 1<<30 {
		return 1024
	}
	return 8192
}

// blocksIn returns the length of a group. Only the last group can be short.
func (g geometry) blocksIn(group int64) int64 {
	return min(blocksPerGroup, g.blocks-group*blocksPerGroup)
}

// usedBlocks returns how many blocks at the start of a group are in use in a new file system.
func (g geometry) usedBlocks(group int64) int64 {
	if group == 0 {
		return g.journal() + g.journalBlocks()
	}
	return g.inodeTable(group) + g.groupInodeBlocks() - group*blocksPerGroup
}

func (g geometry) freeBlocks(group int64) int64 { return g.blocksIn(group) - g.usedBlocks(group) }

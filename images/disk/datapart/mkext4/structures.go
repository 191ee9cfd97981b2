package mkext4

// The on-disk structures of ext4. They are little-endian, and each field has the name that the
// kernel's Documentation/filesystems/ext4 gives it, without its prefix. The blank fields stay zero.

// superblock is struct ext4_super_block (super.rst).
type superblock struct {
	InodesCount, BlocksCountLo, _, FreeBlocksCountLo, FreeInodesCount uint32
	_, LogBlockSize, LogClusterSize                                   uint32
	BlocksPerGroup, ClustersPerGroup, InodesPerGroup                  uint32
	_, Wtime                                                          uint32
	_, MaxMntCount, Magic, State, Errors, _                           uint16
	Lastcheck, _, _, RevLevel, _, FirstIno                            uint32
	InodeSize, BlockGroupNr                                           uint16
	FeatureCompat, FeatureIncompat, FeatureROCompat                   uint32
	UUID, VolumeName                                                  [16]byte
	_                                                                 [0xE0 - 0x88]byte
	JournalInum, _, _                                                 uint32
	HashSeed                                                          [16]byte
	DefHashVersion, JnlBackupType                                     uint8
	DescSize                                                          uint16
	_, FirstMetaBg, MkfsTime                                          uint32
	JnlBlocks                                                         extentTree // a copy of the journal inode's
	_, JnlSize                                                        uint32
	BlocksCountHi, _, FreeBlocksCountHi                               uint32
	MinExtraIsize, WantExtraIsize                                     uint16
	Flags                                                             uint32
	_                                                                 [0x175 - 0x164]byte
	ChecksumType                                                      uint8
	_                                                                 [0x24C - 0x176]byte
	BackupBgs                                                         [2]uint32
	_                                                                 [0x3FC - 0x254]byte
	Checksum                                                          uint32
}

// Values for the fields of a superblock.
const (
	superblockMagic  = 0xEF53
	stateClean       = 1
	errorsRemountRO  = 2 // the kernel stops writing to a file system in which it has found an error
	dynamicRevision  = 1
	hashHalfMD4      = 1
	flagUnsignedHash = 2 // directory hashes are the same on x86 and ARM
	checksumCRC32C   = 1

	incompatRecover      = 0x4 // needs_recovery
	incompatEncrypt      = 0x10000
	roCompatMetadataCsum = 0x400

	featureCompat   = 0x4 | 0x8 | 0x20 | 0x200              // has_journal, ext_attr, dir_index, sparse_super2
	featureIncompat = 0x2 | 0x40 | 0x80 | incompatEncrypt   // filetype, extent, 64bit, encrypt
	featureROCompat = 0x1 | 0x2 | 0x8 | 0x20 | 0x40 | 0x400 // sparse_super, large_file, huge_file, dir_nlink, extra_isize, metadata_csum
)

// groupDescriptor is struct ext4_group_desc (group_descr.rst).
type groupDescriptor struct {
	BlockBitmapLo, InodeBitmapLo, InodeTableLo                     uint32
	FreeBlocksCountLo, FreeInodesCountLo, UsedDirsCountLo, Flags   uint16
	_                                                              uint32
	BlockBitmapCsumLo, InodeBitmapCsumLo, ItableUnusedLo, Checksum uint16
	BlockBitmapHi, InodeBitmapHi, InodeTableHi, _, _, _            uint32
	BlockBitmapCsumHi, InodeBitmapCsumHi                           uint16
	_                                                              uint32
}

const descriptorChecksumOffset = 0x1E

// These flags of a group descriptor tell the kernel that a bitmap is not on the disk yet. The
// kernel creates the bitmap when it first uses the group.
const (
	groupInodeUninit = 1
	groupBlockUninit = 2
)

// inode is struct ext4_inode (inodes.rst).
type inode struct {
	Mode, _                        uint16
	SizeLo, Atime, Ctime, Mtime, _ uint32
	_, LinksCount                  uint16
	BlocksLo, Flags, _             uint32 // BlocksLo counts 512-byte sectors
	Block                          extentTree
	_                              [0x7C - 0x64]byte
	ChecksumLo, _                  uint16
	ExtraIsize, ChecksumHi         uint16
	_                              [inodeSize - 0x84]byte
}

// Inode numbers (special_inodes.rst) and values for the fields of an inode.
const (
	rootInode      = 2
	journalInode   = 8
	lostFoundInode = 11 // the first inode that is not reserved

	modeDirectory    = 0o040000
	modeRegular      = 0o100000
	inodeUsesExtents = 0x80000
	extraInodeSize   = 32
)

// extentTree is the root of an extent tree with a single extent: struct ext4_extent_header and
// struct ext4_extent (ifork.rst).
type extentTree struct {
	Magic, Entries, Max, _ uint16
	_, _                   uint32
	Len, _                 uint16
	StartLo                uint32
	_                      [36]byte
}

const extentMagic = 0xF30A

// dirEntry is struct ext4_dir_entry_2 without the name that follows it (directory.rst). A directory
// block ends with such an entry of the type fileTypeChecksum, followed by the block's checksum.
type dirEntry struct {
	Inode             uint32
	RecLen            uint16
	NameLen, FileType uint8
}

const (
	fileTypeDirectory = 2
	fileTypeChecksum  = 0xDE
	dirTailSize       = 12
)

// journalSuperblock is the start of journal_superblock_t (journal.rst). It alone is big-endian.
type journalSuperblock struct {
	Magic, Blocktype, _                uint32
	Blocksize, Maxlen, First, Sequence uint32
	_                                  [0x30 - 0x1C]byte
	UUID                               [16]byte
	NrUsers                            uint32
}

const (
	journalMagic        = 0xC03B3998
	journalSuperblockV2 = 4
)

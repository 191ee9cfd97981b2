package removable

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// FileSystemType is a file system type, under the name that users are likely to know.
type FileSystemType string

// The recognised file system types.
const (
	UnknownFileSystem FileSystemType = ""
	FAT               FileSystemType = "FAT"
	ExFAT             FileSystemType = "exFAT"
	NTFS              FileSystemType = "NTFS"
	Ext4              FileSystemType = "ext4" // also ext2 and ext3
	HFS               FileSystemType = "Mac OS Extended"
	APFS              FileSystemType = "APFS"
	Encrypted         FileSystemType = "locked" // encrypted with BitLocker or LUKS
)

// IsWritable reports whether a box can write to a file system of this type, if it can read it.
func (f FileSystemType) IsWritable() bool { return f == FAT || f == ExFAT || f == Ext4 }

// MountMode says what mounting may change on a volume.
type MountMode int

// The modes of [Volume.Mount].
const (
	Untouched MountMode = iota // nothing, so the last changes before an unplugging may be invisible
	ReadOnly                   // the kernel completes the changes that are in the journal
	Writable
)

// mountArgs returns the kernel's name for the file system type, and the mount options that prevent
// writes and give file names in UTF-8.
func (f FileSystemType) mountArgs() (kernelType, options string) {
	switch f {
	case FAT:
		return "vfat", "utf8,umask=0077"
	case ExFAT:
		return "exfat", "iocharset=utf8,umask=0077"
	case Ext4:
		return "ext4", "noload" // without noload, even a read-only mount replays the journal and writes to the disk
	case HFS:
		return "hfsplus", ""
	}
	return "", ""
}

// volumeHeaderSize is the number of bytes at the start of a volume that are needed to identify it.
const volumeHeaderSize = 2048

// volumeHeader is the information in the first bytes of a volume.
type volumeHeader struct {
	fsType        FileSystemType
	serial, label string
}

// parseVolumeHeader identifies a volume by the magic numbers that libblkid uses.
func parseVolumeHeader(b [volumeHeaderSize]byte) volumeHeader {
	at := func(offset, n int) string { return string(b[offset : offset+n]) }
	switch {
	case at(3, 8) == "-FVE-FS-", at(0, 6) == "LUKS\xba\xbe":
		return volumeHeader{fsType: Encrypted}
	case at(3, 8) == "NTFS    ":
		return volumeHeader{NTFS, at(72, 8), ""}
	case at(3, 8) == "EXFAT   ":
		return volumeHeader{ExFAT, at(100, 4), ""}
	case at(82, 5) == "FAT32":
		return volumeHeader{FAT, at(67, 4), cleanLabel(at(71, 11))}
	case at(54, 3) == "FAT":
		return volumeHeader{FAT, at(39, 4), cleanLabel(at(43, 11))}
	case at(1080, 2) == "\x53\xef":
		return volumeHeader{Ext4, at(1128, 16), cleanLabel(at(1144, 16))}
	case at(1024, 2) == "H+", at(1024, 2) == "HX":
		return volumeHeader{HFS, at(1128, 8), ""}
	case at(32, 4) == "NXSB":
		return volumeHeader{APFS, at(72, 16), ""}
	}
	return volumeHeader{}
}

// cleanLabel trims a raw volume label. It returns "" for the placeholder "NO NAME" and for labels
// that are not printable UTF-8.
func cleanLabel(s string) string {
	s = strings.Trim(s, " \x00")
	if s == "NO NAME" || !utf8.ValidString(s) || strings.ContainsFunc(s, unicode.IsControl) {
		return ""
	}
	return s
}

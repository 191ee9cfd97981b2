package removable

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// Format is a file system, by the name that people may know.
type Format string

// The formats.
const (
	Unknown Format = ""
	FAT     Format = "FAT"
	ExFAT   Format = "exFAT"
	NTFS    Format = "NTFS"
	Ext4    Format = "ext4" // or its elders
	HFS     Format = "Mac OS Extended"
	APFS    Format = "APFS"
	Locked  Format = "locked" // by BitLocker or LUKS
)

// mount returns the kernel's name of a format, and the options with which it writes nothing and gives names in UTF-8.
func (f Format) mount() (kernel, options string) {
	switch f {
	case FAT:
		return "vfat", "utf8,umask=0077"
	case ExFAT:
		return "exfat", "iocharset=utf8,umask=0077"
	case Ext4:
		return "ext4", "noload" // else its journal is replayed
	case HFS:
		return "hfsplus", ""
	}
	return "", ""
}

const headSize = 2048

// head is what the first bytes of a volume tell.
type head struct {
	format        Format
	serial, label string
}

// probe goes by the marks that libblkid knows.
func probe(b [headSize]byte) head {
	at := func(offset, n int) string { return string(b[offset : offset+n]) }
	switch {
	case at(3, 8) == "-FVE-FS-", at(0, 6) == "LUKS\xba\xbe":
		return head{format: Locked}
	case at(3, 8) == "NTFS    ":
		return head{NTFS, at(72, 8), ""}
	case at(3, 8) == "EXFAT   ":
		return head{ExFAT, at(100, 4), ""}
	case at(82, 5) == "FAT32":
		return head{FAT, at(67, 4), label(at(71, 11))}
	case at(54, 3) == "FAT":
		return head{FAT, at(39, 4), label(at(43, 11))}
	case at(1080, 2) == "\x53\xef":
		return head{Ext4, at(1128, 16), label(at(1144, 16))}
	case at(1024, 2) == "H+", at(1024, 2) == "HX":
		return head{HFS, at(1128, 8), ""}
	case at(32, 4) == "NXSB":
		return head{APFS, at(72, 16), ""}
	}
	return head{}
}

func label(s string) string {
	s = strings.Trim(s, " \x00")
	if s == "NO NAME" || !utf8.ValidString(s) || strings.ContainsFunc(s, unicode.IsControl) {
		return ""
	}
	return s
}

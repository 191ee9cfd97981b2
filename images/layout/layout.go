// Package layout says what is where on a card: the partitions, the names of the files
// on its FAT, and what tells the kernel which slot it runs from. An image is built by
// it, a box starts by it, an update is written by it.
package layout

import (
	"fmt"
	"strings"
)

// Numbers of the partitions.
const (
	BootPartition  = 1 // FAT32: boot loader, one kernel for each slot, room for settings
	RootAPartition = 2 // squashfs
	RootBPartition = 3 // squashfs
	DataPartition  = 4 // ext4: made, and grown to the end of the card, at the first start
)

// Sizes, in bytes.
const (
	mib         = 1 << 20
	SectorSize  = 512
	BootStart   = 4 * mib
	BootSize    = 192 * mib // two kernels of 46 MiB and the firmware, more than half of it free
	RootSize    = 160 * mib
	MinDataSize = 64 * mib
	DataStart   = BootStart + BootSize + 2*RootSize
	// ImageSize is the size of an image; it holds the spare partition table at its end.
	ImageSize = DataStart + MinDataSize + mib
)

// Board is a kind of image.
type Board string

// The boards.
const (
	AMD64 Board = "vm-amd64"  // PCs and virtual machines
	ARM64 Board = "box-arm64" // Raspberry Pi 3, 4, 5, Zero 2 W; virtual machines
)

// Boards returns all of them.
func Boards() []Board { return []Board{AMD64, ARM64} }

// Arch is what Go calls the processor of a board.
func (b Board) Arch() string {
	if b == ARM64 {
		return "arm64"
	}
	return "amd64"
}

// ReleaseFileName is the name of one of a release's files for the board, by its ending.
func (b Board) ReleaseFileName(ext string) string { return "redhen-" + string(b) + ext }

// Validate refuses a board that is none.
func (b Board) Validate() error {
	if b != AMD64 && b != ARM64 {
		return fmt.Errorf("board %q: want %s or %s", string(b), AMD64, ARM64)
	}
	return nil
}

// Slot is one of the two places for a system.
type Slot string

// The slots.
const (
	SlotA Slot = "a"
	SlotB Slot = "b"
)

// Other returns the slot that is not s.
func (s Slot) Other() Slot {
	if s == SlotA {
		return SlotB
	}
	return SlotA
}

// RootPartition is the number of the partition with the slot's root.
func (s Slot) RootPartition() int {
	if s == SlotB {
		return RootBPartition
	}
	return RootAPartition
}

// KernelDir is the folder on the FAT with the slot's kernel, by the name that a boot loader
// takes: with slashes, none at the ends.
func (s Slot) KernelDir() string { return "redhen/" + string(s) }

// Where a running box finds things.
const (
	BootDir          = "/boot"               // the FAT is mounted here
	DataDir          = "/perm"               // the data partition is mounted here
	StateDir         = "/perm/redhen"        // state directory of the box
	DataDiskMountDir = "/perm/disk"          // a data disk is mounted here, and its DataDiskStateDir at StateDir
	ReleaseInfoDir   = "/etc/redhen"         // about the image: release.json, update.pub
	BootFaultsPath   = "/run/redhen/trouble" // what the start of the system found wrong; see Fault
	HangMarkerPath   = "/run/redhen/hung"    // when redhen was ended since it did not answer; see EncodeHangMarker
)

// DataDiskStateDir is the folder of a data disk that holds the state directory of the box.
const DataDiskStateDir = "redhen"

// Names on the FAT.
const (
	KernelFile     = "vmlinuz"
	BootEntriesDir = "loader/entries"
	ConfigTxt      = "config.txt"  // of a Raspberry Pi
	TrybootTxt     = "tryboot.txt" // read instead of it once, when the restart asks for that
	CmdlineTxt     = "cmdline.txt"
	SettingsFile   = "redhen.toml" // see provision/seed
)

// Parameter that tells a running box its slot, on the kernel's command line.
const slotParameter = "redhen.slot="

// Cmdline returns the kernel's command line for a slot. Console names come first: the
// last of them is the one that programs write to.
func Cmdline(b Board, s Slot, consoles ...string) string {
	line := ""
	for _, c := range consoles {
		line += "console=" + c + " "
	}
	line += fmt.Sprintf("root=PARTUUID=%s/PARTNROFF=%d ro rootwait init=/gokrazy/init panic=10 oops=panic %s%s",
		PartitionGUID(BootPartition), s.RootPartition()-BootPartition, slotParameter, s)
	if b == AMD64 {
		line += " pci=nommconf"
	}
	return line
}

// CmdlineWithSlot is a kernel's command line, made by Cmdline, for another slot.
func CmdlineWithSlot(line string, s Slot) string {
	fields := strings.Fields(line)
	for i, w := range fields {
		switch guid, _, found := strings.Cut(w, "/PARTNROFF="); {
		case found:
			fields[i] = fmt.Sprintf("%s/PARTNROFF=%d", guid, s.RootPartition()-BootPartition)
		case strings.HasPrefix(w, slotParameter):
			fields[i] = slotParameter + string(s)
		}
	}
	return strings.Join(fields, " ")
}

// SlotFromCmdline returns the slot that a kernel's command line names; of another system's, false.
func SlotFromCmdline(cmdline string) (Slot, bool) {
	v, ok := lookupParameter(cmdline, slotParameter)
	return Slot(v), ok && (v == string(SlotA) || v == string(SlotB))
}

// lookupParameter returns the value of the first parameter that begins so.
func lookupParameter(cmdline, prefix string) (string, bool) {
	for _, word := range strings.Fields(cmdline) {
		if v, ok := strings.CutPrefix(word, prefix); ok {
			return v, true
		}
	}
	return "", false
}

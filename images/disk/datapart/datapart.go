// Package datapart makes the file system of the data partition, at the first start of
// a card and never again: what was once in use is never made anew, however damaged it is.
package datapart

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/diskfs/go-diskfs/filesystem/ext4"

	"redhen/images/layout"
)

// PartitionState is what a data partition holds.
type PartitionState int

// The states.
const (
	StateUnformatted  PartitionState = iota // nothing yet, or a making that was cut off
	StateReady                              // a file system
	StateHasErrors                          // a file system that the kernel found errors in; it can be used
	StateUnrecognized                       // something else: never to be written to
)

const (
	// formatMarker stands at the start of the partition while its file system is made.
	// ext4 leaves the first 1024 bytes alone.
	formatMarker = "redhen makes this file system\n"
	// inspectSize is how much of a fresh partition is empty.
	inspectSize = 1 << 20

	superblockOffset = 1024 // of the superblock (Documentation/filesystems/ext4/super.rst)
	magicOffset      = superblockOffset + 0x38
	fsStateOffset    = superblockOffset + 0x3a
	uuidOffset       = superblockOffset + 0x68
	ext4Magic        = 0xef53
	fsStateErrorFlag = 2 // s_state: errors detected
)

// Inspect tells what a partition holds.
func Inspect(part io.ReaderAt) (PartitionState, error) {
	b := make([]byte, inspectSize)
	if _, err := part.ReadAt(b, 0); err != nil {
		return StateUnrecognized, fmt.Errorf("look at the data partition: %w", err)
	}
	switch {
	case bytes.HasPrefix(b, []byte(formatMarker)):
		return StateUnformatted, nil
	case binary.LittleEndian.Uint16(b[magicOffset:]) == ext4Magic:
		if binary.LittleEndian.Uint16(b[fsStateOffset:])&fsStateErrorFlag != 0 {
			return StateHasErrors, nil
		}
		return StateReady, nil
	case len(bytes.TrimLeft(b, "\x00")) == 0:
		return StateUnformatted, nil
	}
	return StateUnrecognized, nil
}

// FileSystemUUID returns the UUID that a file system drew when it was made; empty where there is none.
func FileSystemUUID(part io.ReaderAt) string {
	var b [uuidOffset + 16]byte
	if _, err := part.ReadAt(b[:], 0); err != nil || bytes.HasPrefix(b[:], []byte(formatMarker)) || binary.LittleEndian.Uint16(b[magicOffset:]) != ext4Magic {
		return ""
	}
	id := b[uuidOffset:]
	return fmt.Sprintf("%X-%X-%X-%X-%X", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}

const (
	blockSize      = 4096
	blocksPerGroup = 8 * blockSize // of a block group
	// preformatWipeSize clears what an earlier use of the card left where the new file system
	// begins: superblock, group descriptors, journal.
	preformatWipeSize = 4 << 20
)

// inodesPerGroup is one inode for each 128 KiB: chunks are files of up to a MiB. All
// tables of inodes are written, so that a large disk has fewer, one for each 512 KiB.
func inodesPerGroup(size int64) int64 {
	if size > 64<<30 {
		return 256
	}
	return 1024
}

// Format makes the file system of a fresh partition of size bytes. When it is cut off the
// partition is still fresh.
func Format(part *os.File, size int64) error {
	if size < layout.MinDataSize/2 {
		return fmt.Errorf("make data partition: %d bytes are too few", size)
	}
	if err := formatWithMarker(part, size/blockSize*blockSize); err != nil {
		return fmt.Errorf("make data partition: %w", err)
	}
	return nil
}

func formatWithMarker(part *os.File, size int64) error {
	if err := writeAndSync(part, []byte(formatMarker), 0); err != nil {
		return err
	}
	if err := writeAndSync(part, make([]byte, preformatWipeSize), int64(len(formatMarker))); err != nil {
		return err
	}
	groups := (size/blockSize + blocksPerGroup - 1) / blocksPerGroup
	fs, err := ext4.Create(layout.DiskfsStorage(part), size, 0, layout.SectorSize, &ext4.Params{
		VolumeName: "redhen", SectorsPerBlock: blockSize / layout.SectorSize,
		InodeCount: uint32(groups * inodesPerGroup(size)),
		Features:   []ext4.FeatureOpt{ext4.WithFeatureReservedGDTBlocksForExpansion(false)}, // needs blocks of 1 KiB
	})
	if err != nil {
		return err
	}
	if err := errors.Join(fs.Close(), part.Sync()); err != nil {
		return err
	}
	state, err := inspectIgnoringMarker(part)
	if err != nil || state != StateReady {
		return errors.Join(err, fmt.Errorf("it does not read back"))
	}
	return writeAndSync(part, make([]byte, len(formatMarker)), 0)
}

// inspectIgnoringMarker looks at a partition without its mark.
func inspectIgnoringMarker(part *os.File) (PartitionState, error) {
	b := make([]byte, inspectSize)
	if _, err := part.ReadAt(b, 0); err != nil {
		return StateUnrecognized, err
	}
	return Inspect(bytes.NewReader(append(make([]byte, len(formatMarker)), b[len(formatMarker):]...)))
}

func writeAndSync(f *os.File, b []byte, at int64) error {
	if _, err := f.WriteAt(b, at); err != nil {
		return err
	}
	return f.Sync()
}

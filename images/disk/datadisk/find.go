package datadisk

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/diskfs/go-diskfs/partition/gpt"

	"redhen/board/disk"
	"redhen/images/disk/datapart"
	"redhen/images/disk/flash"
	"redhen/images/layout"
)

// Errors returned by [FindPartition].
var (
	ErrDiskNotFound  = errors.New("the data disk is not plugged in")
	ErrDuplicateDisk = errors.New("the data disk is plugged in twice: one disk is a copy of the other")
)

// FindPartition returns the device path of the partition with the given ID, as stored in a
// [DiskAssignment]. The search is needed because device names change between boots and between
// machines. The parameter root is the machine's root file system, and dev is the directory of the
// device files.
func FindPartition(root fs.FS, dev, id string) (device string, err error) {
	for _, p := range partitionsOnUnusedDisks(root, dev) {
		if id == "" || !strings.EqualFold(p.id, id) {
			continue
		}
		if device != "" { // a cloned disk: if boots alternated between the two, each would miss the other's writes
			return "", ErrDuplicateDisk
		}
		device = p.device
	}
	if device == "" {
		return "", ErrDiskNotFound
	}
	return device, nil
}

// partitionInfo is a partition with an ID by which it can be found again.
type partitionInfo struct {
	disk          disk.Disk
	device, label string
	id            string // as in DiskAssignment.PartitionID; empty for an SD card without a file system
	start, size   int64  // in bytes
}

// partitionsOnUnusedDisks returns the partitions of all disks that are not in use.
func partitionsOnUnusedDisks(root fs.FS, dev string) (all []partitionInfo) {
	for _, d := range disk.List(root) {
		if _, used := flash.FindDiskUse(root, d); !used {
			all = append(all, readPartitions(dev, d)...)
		}
	}
	return all
}

// dataPartitionsOnUnusedDisks returns the redhen data partitions on the disks that are not in use.
func dataPartitionsOnUnusedDisks(root fs.FS, dev string) []partitionInfo {
	return slices.DeleteFunc(partitionsOnUnusedDisks(root, dev), func(p partitionInfo) bool { return p.label != layout.DataPartitionLabel })
}

// HasDataPartition reports whether a disk has a redhen data partition, even if the kernel cannot read
// its partition table. dev is the directory of the device files.
func HasDataPartition(dev string, d disk.Disk) bool {
	if slices.ContainsFunc(d.Partitions, func(p disk.Partition) bool { return p.Label == layout.DataPartitionLabel }) {
		return true
	}
	f, err := os.Open(filepath.Join(dev, d.Name))
	if err != nil {
		return false
	}
	defer f.Close()
	entries, _ := readGPT(f, d.LogicalBlockSize)
	return slices.ContainsFunc(entries, func(p *gpt.Partition) bool { return p.Name == layout.DataPartitionLabel })
}

// readGPT returns the entries of a disk's partition table, and the sector size for which it was
// written. That differs from the disk's own if the disk was partitioned in another USB enclosure.
func readGPT(f *os.File, diskSectorSize int64) (entries []*gpt.Partition, sectorSize int64) {
	for _, size := range []int64{diskSectorSize, 512, 4096} {
		if t, err := gpt.Read(f, int(size), int(size)); err == nil {
			return t.Partitions, size
		}
	}
	return nil, 0
}

// readPartitions returns the partitions of a disk that has a GPT. The kernel ignores a GPT for another
// sector size, so readPartitions registers the data partition of such a disk with the kernel. The
// file system works with either size, because its blocks have 4096 bytes.
func readPartitions(dev string, d disk.Disk) (all []partitionInfo) {
	f, err := os.Open(filepath.Join(dev, d.Name))
	if err != nil {
		return nil
	}
	defer f.Close()
	entries, sectorSize := readGPT(f, d.LogicalBlockSize)
	for _, e := range entries {
		p := partitionInfo{d, filepath.Join(dev, partitionName(d.Name, e.Index)), e.Name, e.GUID, int64(e.Start) * sectorSize, int64(e.Size)}
		isKnown := slices.ContainsFunc(d.Partitions, func(known disk.Partition) bool { return known.Number == e.Index })
		if !isKnown && p.label == layout.DataPartitionLabel {
			isKnown = disk.RegisterPartition(f, disk.Partition{Number: e.Index, StartOffset: p.start, Size: p.size &^ 4095}) == nil
		}
		if p.id == layout.PartitionGUID(layout.DataPartitionNumber) { // this GUID is the same on every SD card, so use the file system's UUID instead
			p.id = datapart.FileSystemUUID(io.NewSectionReader(f, p.start, p.size))
		}
		if isKnown {
			all = append(all, p)
		}
	}
	return all
}

// partitionName returns the kernel's name for a partition, such as "sda1" or "nvme0n1p1".
func partitionName(diskName string, number int) string {
	if last := diskName[len(diskName)-1]; last >= '0' && last <= '9' {
		diskName += "p"
	}
	return diskName + strconv.Itoa(number)
}

package datadisk

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/diskfs/go-diskfs/partition/gpt"

	"redhen/board/disk"
	"redhen/images/disk/datapart"
	"redhen/images/layout"
)

// partitionOffset is the byte offset of the only partition. Alignment to a whole MiB suits all
// disks.
const partitionOffset = 1 << 20

// partitionSize leaves the last MiB of a disk for the backup GPT.
func partitionSize(diskSize int64) int64 { return diskSize&^(partitionOffset-1) - 2*partitionOffset }

// FormatDisk erases a disk, creates one partition with a file system on it, and returns the
// partition's GUID. The kernel refuses to open a disk that is in use.
func FormatDisk(device string, sectorSize int64) (partitionID string, err error) {
	return FormatDiskAs(device, sectorSize, layout.DataPartitionLabel)
}

// FormatDiskAs is like [FormatDisk] with another partition label. No box takes the result for a data
// disk.
func FormatDiskAs(device string, sectorSize int64, label string) (partitionID string, err error) {
	f, err := os.OpenFile(device, os.O_RDWR|syscall.O_EXCL, 0)
	if err != nil {
		return "", err
	}
	partitionID, err = writePartitionTable(f, sectorSize, label)
	if err == nil {
		err = rereadPartitionTable(f)
	}
	if err == nil { // for a kernel that reads no partition tables
		size, _ := f.Seek(0, 2) // writePartitionTable has done the same
		err = disk.RegisterPartition(f, disk.Partition{Number: 1, StartOffset: partitionOffset, Size: partitionSize(size)})
	}
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return "", err
	}
	p, err := openFirstPartition(device)
	if err != nil {
		return "", err
	}
	defer p.Close()
	size, err := p.Seek(0, 2)
	if err != nil {
		return "", err
	}
	if _, err := p.WriteAt(make([]byte, 1<<20), 0); err != nil { // erase what was here, so that the partition counts as unformatted
		return "", err
	}
	return partitionID, datapart.Format(p, size)
}

// writePartitionTable writes a partition table with one partition that spans the whole disk, and
// returns the partition's GUID.
func writePartitionTable(f *os.File, sectorSize int64, label string) (partitionID string, err error) {
	size, err := f.Seek(0, 2)
	if err != nil {
		return "", err
	}
	for _, at := range []int64{0, size - partitionOffset} { // a GPT for another sector size would survive
		if _, err := f.WriteAt(make([]byte, partitionOffset), at); err != nil {
			return "", err
		}
	}
	partitionID = newGUID()
	t := &gpt.Table{GUID: newGUID(), LogicalSectorSize: int(sectorSize), PhysicalSectorSize: int(sectorSize), ProtectiveMBR: true, Partitions: []*gpt.Partition{{
		Index: 1, Type: gpt.LinuxFilesystem, Name: label, GUID: partitionID,
		Start: uint64(partitionOffset / sectorSize), Size: uint64(partitionSize(size)),
	}}}
	if err := t.Write(f, size); err != nil {
		return "", fmt.Errorf("partition table: %w", err)
	}
	// go-diskfs truncates the sector count of the protective MBR, which must saturate (UEFI 2.10, 5.2.3).
	const mbrSectorCountOffset = 458
	_, err = f.WriteAt(binary.LittleEndian.AppendUint32(nil, uint32(min(size/sectorSize-1, math.MaxUint32))), mbrSectorCountOffset)
	return partitionID, err
}

// rereadPartitionTable makes the kernel reread the partition table (BLKRRPART, linux/fs.h).
func rereadPartitionTable(f *os.File) error {
	const ioctlRereadPartitions = 0x125f
	for try := 0; ; try++ {
		_, _, e := syscall.Syscall(syscall.SYS_IOCTL, f.Fd(), ioctlRereadPartitions, 0)
		if e == 0 {
			return nil
		}
		if e != syscall.EBUSY || try == 20 { // EBUSY: something has the disk open for a moment
			return fmt.Errorf("register partition with the kernel: %w", e)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// openFirstPartition opens the disk's only partition. It waits for the device file, which appears
// shortly after the partition table is reread. It also waits while the box itself checks the new
// partition for Wi-Fi settings, as it does with every USB partition.
func openFirstPartition(device string) (*os.File, error) {
	for try := 0; ; try++ {
		f, err := os.OpenFile(partitionName(device, 1), os.O_RDWR|syscall.O_EXCL, 0)
		if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.EBUSY) || try == 100 {
			return f, err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// newGUID returns a random GUID (RFC 9562, version 4).
func newGUID() string {
	var b [16]byte
	rand.Read(b[:]) // never fails (crypto/rand, Go 1.24)
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return strings.ToUpper(fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:]))
}

package layout

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/diskfs/go-diskfs/backend"
	"github.com/diskfs/go-diskfs/backend/file"
	"github.com/diskfs/go-diskfs/partition/gpt"
)

// diskGUID is the GUID of every card. It and the partition GUIDs are fixed, because the kernel
// command line refers to the first partition by its GUID. They all begin with "redhen" in ASCII.
const diskGUID = "72656468-656E-4000-8000-000000000000"

// DataPartitionLabel is the GPT name of the partition that holds a box's data, on a card or on a
// data disk.
const DataPartitionLabel = "redhen data"

// PartitionGUID returns the fixed GUID of the partition with the given number.
func PartitionGUID(part int) string { return fmt.Sprintf("72656468-656E-4000-8000-%012X", part) }

// Extent is a byte range of a disk.
type Extent struct{ Start, Size int64 }

// PartitionExtent returns the position and size of a partition in a disk image. On a card, the last
// partition may be larger. For the boot partition, see also [Board.PartitionExtent].
func PartitionExtent(part int) Extent {
	switch part {
	case BootPartitionNumber:
		return Extent{BootPartitionOffset, BootPartitionSize}
	case RootAPartitionNumber:
		return Extent{BootPartitionOffset + BootPartitionSize, RootPartitionSize}
	case RootBPartitionNumber:
		return Extent{BootPartitionOffset + BootPartitionSize + RootPartitionSize, RootPartitionSize}
	}
	return Extent{DataPartitionOffset, MinDataPartitionSize}
}

// Disk is a writable card or disk image. *os.File implements it.
type Disk interface {
	backend.WritableFile
}

// WritePartitionTable writes the partition table of a disk of size bytes. The table is a GPT
// preceded by a hybrid MBR, which also lists the first partition for the Raspberry Pi models that
// cannot read a GPT.
func WritePartitionTable(d Disk, b Board, size int64) error {
	if size < ImageSize {
		return fmt.Errorf("partition table: %d bytes are too few, want %d", size, ImageSize)
	}
	root := gpt.LinuxRootX86_64
	if b.Arch() == "arm64" {
		root = gpt.LinuxRootArm64
	}
	t := &gpt.Table{GUID: diskGUID, LogicalSectorSize: SectorSize, PhysicalSectorSize: SectorSize}
	for _, p := range []struct {
		part int
		kind gpt.Type
		name string
	}{
		{BootPartitionNumber, bootPartitionType(b), "redhen boot"},
		{RootAPartitionNumber, root, "redhen a"},
		{RootBPartitionNumber, gpt.LinuxFilesystem, "redhen b"},
		{DataPartitionNumber, gpt.LinuxFilesystem, DataPartitionLabel},
	} {
		x := b.PartitionExtent(p.part)
		t.Partitions = append(t.Partitions, &gpt.Partition{
			Index: p.part, Type: p.kind, Name: p.name, GUID: PartitionGUID(p.part),
			Start: uint64(x.Start / SectorSize), Size: uint64(x.Size), End: uint64((x.Start+x.Size)/SectorSize) - 1,
		})
	}
	if err := t.Write(d, size); err != nil {
		return fmt.Errorf("partition table: %w", err)
	}
	if _, err := d.WriteAt(hybridMBR(b.PartitionExtent(BootPartitionNumber)), 0); err != nil {
		return fmt.Errorf("partition table: %w", err)
	}
	return nil
}

// hybridMBR returns an MBR that lists the FAT partition for old boot ROMs and the GPT's protective
// partition for the kernel.
func hybridMBR(boot Extent) []byte {
	b := make([]byte, SectorSize)
	entry := func(at int, active, kind byte, start, size uint32) {
		e := b[at : at+16]
		e[0], e[4] = active, kind
		copy(e[1:], []byte{0xfe, 0xff, 0xff}) // CHS addresses are unused
		copy(e[5:], []byte{0xfe, 0xff, 0xff})
		binary.LittleEndian.PutUint32(e[8:], start)
		binary.LittleEndian.PutUint32(e[12:], size)
	}
	entry(446, 0x80, 0x0c, uint32(boot.Start/SectorSize), uint32(boot.Size/SectorSize))
	entry(462, 0, 0xee, 1, uint32(boot.Start/SectorSize)-1)
	b[510], b[511] = 0x55, 0xaa
	return b
}

// bootPartitionType returns the GPT type of the boot partition. Users put files on that partition, but
// macOS and Linux desktops hide an EFI system partition. The Raspberry Pi firmware and EDK II also boot
// from a basic data partition. Other UEFI firmware may not, so the other images keep the standard type.
func bootPartitionType(b Board) gpt.Type {
	if b == ARM64 {
		return gpt.MicrosoftBasicData
	}
	return gpt.EFISystemPartition
}

// ErrNotRedhenCard is returned for a disk that does not have a redhen partition table.
var ErrNotRedhenCard = errors.New("not a redhen card")

// FindDataPartition returns the current position and size of a disk's data partition.
func FindDataPartition(d backend.File) (Extent, error) {
	_, p, err := readDataPartition(d)
	if err != nil {
		return Extent{}, err
	}
	return Extent{int64(p.Start) * SectorSize, int64(p.Size)}, nil
}

// GrowDataPartition extends the data partition to the end of a disk of size bytes and returns the
// partition's extent. It changes nothing if it would gain less than 1 MiB, or if somebody has added
// a partition behind it. A power cut leaves either the old or the new partition table.
func GrowDataPartition(d Disk, size int64) (x Extent, grown bool, err error) {
	t, p, err := readDataPartition(d)
	if err != nil {
		return Extent{}, false, err
	}
	last := uint64(size/SectorSize) - 34 // leave space for the backup GPT
	isLast := !slices.ContainsFunc(t.Partitions, func(other *gpt.Partition) bool { return other.Start > p.Start })
	if isLast && p.End+mib/SectorSize <= last {
		t.Resize(uint64(size))
		p.End = last
		p.Size = (p.End - p.Start + 1) * SectorSize
		t.ProtectiveMBR = false // keep the hybrid MBR
		if err := t.Write(d, size); err != nil {
			return Extent{}, false, fmt.Errorf("grow data partition: %w", err)
		}
		grown = true
	}
	return Extent{int64(p.Start) * SectorSize, int64(p.Size)}, grown, nil
}

// readDataPartition reads the GPT of d and returns it together with its data partition.
func readDataPartition(d backend.File) (*gpt.Table, *gpt.Partition, error) {
	t, err := gpt.Read(d, SectorSize, SectorSize)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %w", ErrNotRedhenCard, err)
	}
	for _, p := range t.Partitions {
		if p.Index == DataPartitionNumber && p.GUID == PartitionGUID(DataPartitionNumber) && p.Start == DataPartitionOffset/SectorSize {
			return t, p, nil
		}
	}
	return nil, nil, ErrNotRedhenCard
}

// WrapFileForDiskfs wraps an open file or device for use with go-diskfs.
func WrapFileForDiskfs(f *os.File) backend.Storage { return file.New(f, false) }

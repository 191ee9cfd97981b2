// Package disk tells of the disks of a box, from sysfs: what they are, how worn,
// how often they failed, and which of them holds the data.
package disk

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Kind is how a disk is attached; what matters for how long it lasts.
type Kind uint8

// Kinds of disks.
const (
	OtherKind   Kind = iota
	SDCard           // SD or microSD card
	EMMC             // soldered flash
	USBStick         // USB flash stick, or a card in a USB reader
	USBDisk          // disk in a USB case
	SATA             // SATA or SCSI disk
	NVMe             // NVMe disk
	VirtualDisk      // disk of a virtual machine
)

// String returns the name of the constant in lower case.
func (k Kind) String() string {
	return [...]string{"other", "card", "emmc", "stick", "usb", "sata", "nvme", "virtual"}[min(k, VirtualDisk)]
}

// Disk is one disk. Texts and numbers that the kernel does not tell are zero.
type Disk struct {
	Name            string // "mmcblk0"
	Kind            Kind
	Model           string
	Serial          string
	ManufactureDate string // month of make, "03/2024"; cards only
	Size            int64  // bytes
	Block           int64  // bytes of the piece that it counts in: 512, on a few disks 4096
	ReadOnly        bool   // refuses writes as a whole: locked, or worn out
	Removable       bool
	Rotational      bool // a disk with platters
	Wear            Wear
	Errors          ErrorCount
	Traffic         IOStats
	Parts           []Partition // by number
}

// Partition is one partition.
type Partition struct {
	Name        string // "mmcblk0p4"
	Number      int
	Label       string // what the partition table calls it
	StartOffset int64  // byte on the disk
	Size        int64  // bytes
}

// Wear is what a disk says of its own wear (JEDEC eMMC 5.0, EXT_CSD). SD cards do not
// say; of NVMe and SATA disks sysfs does not tell.
type Wear struct {
	Known       bool
	PercentUsed int // per cent of the planned life that is surely used, 0–100: the worse of the two kinds of cells
	Reserve     ReserveState
	WornOut     bool // the planned life is over
}

// ReserveState is what is left of an eMMC's reserve.
type ReserveState uint8

// States of the reserve.
const (
	ReserveUnknown ReserveState = iota
	ReserveNormal
	ReserveWarning // 80 per cent are used
	ReserveUrgent  // 90 per cent are used
)

// ErrorCount counts failed commands since the start of the box.
type ErrorCount struct {
	Known          bool  // the kernel counts for SCSI, SATA and USB disks only
	FailedCommands int64 // commands that ended with an error
}

// IOStats is what a disk did since the start of the box.
type IOStats struct {
	Reads, Writes, Flushes  int64         // requests
	ReadBytes, WrittenBytes int64         // bytes
	WriteTime, FlushTime    time.Duration // sums over all requests
}

// sectorSize is the unit of sizes in sysfs, whatever the disk's own is.
const sectorSize = 512

// List returns the disks in sys/block of a file system rooted at /, by name. Loop
// devices, RAM disks and the boot areas of an eMMC are left out.
func List(fsys fs.FS) []Disk {
	entries, err := fs.ReadDir(fsys, "sys/block")
	if err != nil {
		return nil
	}
	var all []Disk
	for _, e := range entries {
		if d, ok := readDisk(fsys, e.Name()); ok {
			all = append(all, d)
		}
	}
	return all
}

func readDisk(fsys fs.FS, name string) (Disk, bool) {
	dir := "sys/block/" + name
	devicePath, err := fs.ReadLink(fsys, dir)
	if err != nil || strings.Contains(devicePath, "/devices/virtual/") {
		return Disk{}, false
	}
	for _, area := range []string{"boot0", "boot1", "rpmb", "gp0"} {
		if strings.HasPrefix(name, "mmcblk") && strings.HasSuffix(name, area) {
			return Disk{}, false
		}
	}
	d := Disk{
		Name: name, Size: readInt(fsys, dir+"/size") * sectorSize,
		ReadOnly:   readInt(fsys, dir+"/ro") == 1 || readInt(fsys, dir+"/force_ro") == 1,
		Removable:  readInt(fsys, dir+"/removable") == 1,
		Rotational: readInt(fsys, dir+"/queue/rotational") == 1,
		Block:      max(sectorSize, readInt(fsys, dir+"/queue/logical_block_size")),
		Traffic:    readIOStats(fsys, dir),
		Parts:      readPartitions(fsys, dir),
	}
	if d.Size == 0 {
		return Disk{}, false // a reader without a card
	}
	d.Kind = detectKind(fsys, dir, devicePath, d.Removable)
	d.readDeviceInfo(fsys, dir+"/device")
	return d, true
}

func detectKind(fsys fs.FS, dir, devicePath string, removable bool) Kind {
	switch {
	case strings.Contains(devicePath, "/mmc_host/"):
		if readText(fsys, dir+"/device/type") == "MMC" {
			return EMMC
		}
		return SDCard
	case strings.Contains(devicePath, "/usb"):
		if removable {
			return USBStick
		}
		return USBDisk
	case strings.Contains(devicePath, "/nvme/"):
		return NVMe
	case strings.Contains(devicePath, "/virtio"):
		return VirtualDisk
	case strings.Contains(devicePath, "/host"):
		if v := readText(fsys, dir+"/device/vendor"); v == "QEMU" || v == "VMware" || v == "VBOX" {
			return VirtualDisk
		}
		return SATA
	}
	return OtherKind
}

func (d *Disk) readDeviceInfo(fsys fs.FS, dir string) {
	d.Serial = readText(fsys, dir+"/serial")
	switch d.Kind {
	case SDCard, EMMC:
		d.Model = readText(fsys, dir+"/name")
		d.ManufactureDate = readText(fsys, dir+"/date")
		d.Wear = parseWear(readText(fsys, dir+"/life_time"), readText(fsys, dir+"/pre_eol_info"))
	default:
		vendor := readText(fsys, dir+"/vendor")
		if vendor == "ATA" || strings.HasPrefix(vendor, "0x") {
			vendor = ""
		}
		d.Model = strings.TrimSpace(vendor + " " + readText(fsys, dir+"/model"))
		if s := readText(fsys, dir+"/ioerr_cnt"); s != "" {
			n, err := strconv.ParseInt(s, 0, 64) // "0x1f"
			d.Errors = ErrorCount{Known: err == nil, FailedCommands: n}
		}
	}
}

// parseWear reads "0x01 0x02" (types A and B; n is up to n × 10 per cent used, 0x0b is
// over) and "0x01" (1 normal, 2 warning, 3 urgent). 0 is not defined.
func parseWear(lifeTime, preEOLInfo string) (l Wear) {
	for _, f := range strings.Fields(lifeTime) {
		n, err := strconv.ParseUint(f, 0, 8)
		if err != nil || n == 0 {
			continue
		}
		l.Known = true
		l.PercentUsed = max(l.PercentUsed, min(int(n-1)*10, 100))
		l.WornOut = l.WornOut || n > 10
	}
	if n, err := strconv.ParseUint(preEOLInfo, 0, 8); err == nil && n <= uint64(ReserveUrgent) {
		l.Reserve = ReserveState(n)
		l.Known = l.Known || n > 0
	}
	return l
}

// readIOStats reads the stat file (Documentation/ABI/stable/sysfs-block). Kernels before
// 5.5 do not count flushes.
func readIOStats(fsys fs.FS, dir string) (t IOStats) {
	var n [17]int64
	for i, f := range strings.Fields(readText(fsys, dir+"/stat")) {
		if i < len(n) {
			n[i], _ = strconv.ParseInt(f, 10, 64)
		}
	}
	return IOStats{
		Reads: n[0], ReadBytes: n[2] * sectorSize,
		Writes: n[4], WrittenBytes: n[6] * sectorSize, WriteTime: time.Duration(n[7]) * time.Millisecond,
		Flushes: n[15], FlushTime: time.Duration(n[16]) * time.Millisecond,
	}
}

func readPartitions(fsys fs.FS, dir string) (all []Partition) {
	entries, err := fs.ReadDir(fsys, dir)
	if err != nil {
		return nil
	}
	for _, e := range entries {
		sub := path.Join(dir, e.Name())
		if n := readInt(fsys, sub+"/partition"); n > 0 {
			all = append(all, Partition{Name: e.Name(), Number: int(n), Label: partitionLabel(readText(fsys, sub+"/uevent")), StartOffset: readInt(fsys, sub+"/start") * sectorSize, Size: readInt(fsys, sub+"/size") * sectorSize})
		}
	}
	slices.SortFunc(all, func(a, b Partition) int { return a.Number - b.Number })
	return all
}

// partitionLabel finds the name of a partition among what the kernel tells of it.
func partitionLabel(uevent string) string {
	for line := range strings.Lines(uevent) {
		if name, ok := strings.CutPrefix(line, "PARTNAME="); ok {
			return strings.TrimSpace(name)
		}
	}
	return ""
}

// BestForData returns the disk that data is best kept on: of at least min bytes, writable,
// by how long its kind lasts and then by size. A USB disk
// comes before the card that the box starts from; a stick does not, it is no better
// than a card.
func BestForData(disks []Disk, minSize int64) (best Disk, ok bool) {
	for _, d := range disks {
		if d.Size < minSize || d.ReadOnly || d.Wear.WornOut {
			continue
		}
		if !ok || durabilityRank(d.Kind) > durabilityRank(best.Kind) || durabilityRank(d.Kind) == durabilityRank(best.Kind) && d.Size > best.Size {
			best, ok = d, true
		}
	}
	return best, ok
}

func durabilityRank(k Kind) int {
	return [...]int{OtherKind: 0, USBStick: 1, SDCard: 2, EMMC: 3, USBDisk: 4, VirtualDisk: 4, SATA: 5, NVMe: 6}[min(k, VirtualDisk)]
}

// readText returns the content of a small file without blanks at its ends; empty when it
// cannot be read.
func readText(fsys fs.FS, name string) string {
	b, err := fs.ReadFile(fsys, name)
	if err != nil || len(b) > 4096 {
		return ""
	}
	return strings.Trim(string(b), " \t\n\x00")
}

func readInt(fsys fs.FS, name string) int64 {
	n, err := strconv.ParseInt(readText(fsys, name), 10, 64)
	if err != nil || n < 0 {
		return 0
	}
	return n
}

package layout

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"path"
	"syscall"
	"time"
)

// ReleaseInfo is what an image says of itself, in ReleaseInfoDir/ReleaseInfoFile.
type ReleaseInfo struct {
	Board   Board  `json:"board"`
	Release string `json:"release"` // for people
	Number  uint64 `json:"number"`  // a later release has a larger one
	Level   uint64 `json:"level"`   // see Level
}

// Names of the files in ReleaseInfoDir.
const (
	ReleaseInfoFile = "release.json"
	TrustedKeysFile = "update.pub" // public keys in hex, one a line: whose updates are installed
)

// MaxTrustedKeys bounds the keys in TrustedKeysFile.
const MaxTrustedKeys = 8

// maxSmallFileSize bounds a file in ReleaseInfoDir, in bytes.
const maxSmallFileSize = 64 << 10

// ReadReleaseInfo reads what the running image says of itself, from a file system rooted at /.
func ReadReleaseInfo(root fs.FS) (a ReleaseInfo, err error) {
	b, err := ReadSmallFile(root, path.Join(ReleaseInfoDir[1:], ReleaseInfoFile))
	if err != nil {
		return a, fmt.Errorf("what runs here: %w", err)
	}
	if err := json.Unmarshal(b, &a); err != nil {
		return a, fmt.Errorf("what runs here: %w", err)
	}
	return a, a.Board.Validate()
}

// ReadSmallFile reads one of the small files of an image.
func ReadSmallFile(root fs.FS, name string) ([]byte, error) {
	st, err := fs.Stat(root, name)
	if err != nil {
		return nil, err
	}
	if st.Size() > maxSmallFileSize {
		return nil, fmt.Errorf("%s has %d bytes", name, st.Size())
	}
	return fs.ReadFile(root, name)
}

// DefaultTrialTimeout is how long a slot on trial may take until it is healthy, when the
// kernel's command line does not say otherwise.
const DefaultTrialTimeout = 5 * time.Minute

// Parameters that tests shorten times with.
const (
	trialTimeoutParameter = "redhen.patience="
	promoteAfterParameter = "redhen.promote="
)

// TrialTimeoutArg is a parameter for the kernel's command line.
func TrialTimeoutArg(d time.Duration) string { return trialTimeoutParameter + d.String() }

// TrialTimeoutFromCmdline returns the patience that a kernel's command line asks for.
func TrialTimeoutFromCmdline(cmdline string) time.Duration {
	if d := durationParameter(cmdline, trialTimeoutParameter); d > 0 {
		return d
	}
	return DefaultTrialTimeout
}

// PromoteAfterArg is a parameter for the kernel's command line: after how much unbroken
// contact two houses decide together.
func PromoteAfterArg(d time.Duration) string { return promoteAfterParameter + d.String() }

// PromoteAfterFromCmdline returns what a kernel's command line asks for, zero when it does not say.
func PromoteAfterFromCmdline(cmdline string) time.Duration {
	return durationParameter(cmdline, promoteAfterParameter)
}

// durationParameter is the value of a parameter, zero when it is none or not above zero.
func durationParameter(cmdline, name string) time.Duration {
	v, ok := lookupParameter(cmdline, name)
	if d, err := time.ParseDuration(v); ok && err == nil && d > 0 {
		return d
	}
	return 0
}

// DevicePaths are the names of a disk and its partitions.
type DevicePaths struct {
	Disk               string // "/dev/mmcblk0"
	partitionSeparator string
}

// Partition is the name of a partition.
func (d DevicePaths) Partition(part int) string {
	return fmt.Sprintf("%s%s%d", d.Disk, d.partitionSeparator, part)
}

// FindBootDisk returns the disk that holds the root of the running system; root is
// rooted at /.
func FindBootDisk(root fs.FS) (DevicePaths, error) {
	var st syscall.Stat_t
	if err := syscall.Stat("/", &st); err != nil {
		return DevicePaths{}, fmt.Errorf("find the disk: %w", err)
	}
	dev := uint64(st.Dev)
	major, minor := dev>>8&0xfff|dev>>32&^0xfff, dev&0xff|dev>>12&^0xff // gnu_dev_major, gnu_dev_minor
	sysfsPath, err := fs.ReadLink(root, fmt.Sprintf("sys/dev/block/%d:%d", major, minor))
	if err != nil {
		return DevicePaths{}, fmt.Errorf("find the disk: %w", err)
	}
	return diskFromSysfsPath(sysfsPath)
}

// diskFromSysfsPath takes the place of a partition in sysfs apart.
func diskFromSysfsPath(sysfsPath string) (DevicePaths, error) {
	name := path.Base(path.Dir(sysfsPath))
	if name == "block" || name == "." || name == "/" {
		return DevicePaths{}, fmt.Errorf("find the disk: %s is no partition", sysfsPath)
	}
	d := DevicePaths{Disk: "/dev/" + name}
	if last := name[len(name)-1]; last >= '0' && last <= '9' {
		d.partitionSeparator = "p" // mmcblk0p4, nvme0n1p4
	}
	return d, nil
}

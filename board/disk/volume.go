package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// ErrNoDisk says that a folder is on no disk: in memory, on the network, on several.
var ErrNoDisk = errors.New("not on a disk")

// Usage is the room of a file system, in bytes.
type Usage struct {
	Size       int64
	Used       int64
	Available  int64 // for programs; less than Size-Used, as some is held back
	FreeInodes int64 // files and folders that could still be made; 0 where there is no limit
	ReadOnly   bool
}

// UsageOf asks the kernel for the room where a folder is.
func UsageOf(dir string) (Usage, error) {
	var s unix.Statfs_t
	if err := unix.Statfs(dir, &s); err != nil {
		return Usage{}, fmt.Errorf("room of %s: %w", dir, err)
	}
	unit := int64(s.Bsize)
	return Usage{
		Size: int64(s.Blocks) * unit, Used: int64(s.Blocks-s.Bfree) * unit, Available: int64(s.Bavail) * unit,
		FreeInodes: int64(s.Ffree), ReadOnly: s.Flags&unix.ST_RDONLY != 0,
	}, nil
}

// Volume is the file system that a folder is on.
type Volume struct {
	MountPoint string // where it is mounted
	FileSystem string // "ext4"
	Device     string // "mmcblk0p4", or a whole disk
	ReadOnly   bool   // mounted so, or made so by the kernel after an error
	Disk       Disk
	Health     FileSystemHealth
}

// FileSystemHealth is what ext4 keeps about itself, on the disk: it survives restarts.
type FileSystemHealth struct {
	Known         bool
	Errors        int64 // found since the last check of the file system
	LastErrorTime time.Time
	BytesWritten  int64 // bytes, since the file system was made
}

// VolumeOf returns the volume that holds a folder, given by its absolute path; links in
// it are not followed. fsys is rooted at /. The error is ErrNoDisk, or says that the
// kernel's list cannot be read.
func VolumeOf(fsys fs.FS, dir string) (Volume, error) {
	b, err := fs.ReadFile(fsys, "proc/self/mountinfo")
	if err != nil {
		return Volume{}, fmt.Errorf("disk of %s: %w", dir, err)
	}
	m, ok := findMount(string(b), path.Clean(dir))
	if !ok {
		return Volume{}, fmt.Errorf("disk of %s: %w", dir, ErrNoDisk)
	}
	v := Volume{MountPoint: m.mountPoint, FileSystem: m.fsType, ReadOnly: m.readOnly}
	devicePath, err := fs.ReadLink(fsys, "sys/dev/block/"+m.device)
	if err != nil {
		return v, fmt.Errorf("disk of %s: %w", dir, ErrNoDisk)
	}
	v.Device = path.Base(devicePath)
	name := v.Device
	if readInt(fsys, "sys/dev/block/"+m.device+"/partition") > 0 {
		name = path.Base(path.Dir(devicePath))
	}
	if v.Disk, ok = readDisk(fsys, name); !ok {
		return v, fmt.Errorf("disk of %s: %w", dir, ErrNoDisk)
	}
	v.Health = readExt4Health(fsys, "sys/fs/ext4/"+v.Device)
	return v, nil
}

type mountEntry struct {
	device     string // "179:4"
	mountPoint string
	fsType     string
	readOnly   bool
}

// findMount finds the mount that dir is under: of several over each other, the last
// (Documentation/filesystems/proc.rst, 3.5).
func findMount(table, dir string) (best mountEntry, ok bool) {
	for line := range strings.Lines(table) {
		head, tail, found := strings.Cut(line, " - ")
		f, g := strings.Fields(head), strings.Fields(tail)
		if !found || len(f) < 6 || len(g) < 3 {
			continue
		}
		m := mountEntry{device: f[2], mountPoint: unescapeMountPath(f[4]), fsType: g[0], readOnly: hasMountOption(f[5], "ro") || hasMountOption(g[2], "ro")}
		under := m.mountPoint == "/" || dir == m.mountPoint || strings.HasPrefix(dir, m.mountPoint+"/")
		if under && len(m.mountPoint) >= len(best.mountPoint) {
			best, ok = m, true
		}
	}
	return best, ok
}

func hasMountOption(options, want string) bool {
	for o := range strings.SplitSeq(options, ",") {
		if o == want {
			return true
		}
	}
	return false
}

// unescapeMountPath undoes the kernel's octal escapes of blanks.
func unescapeMountPath(s string) string {
	return strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`).Replace(s)
}

func readExt4Health(fsys fs.FS, dir string) FileSystemHealth {
	written, err := strconv.ParseInt(readText(fsys, dir+"/lifetime_write_kbytes"), 10, 64)
	if err != nil {
		return FileSystemHealth{}
	}
	h := FileSystemHealth{Known: true, BytesWritten: written << 10, Errors: readInt(fsys, dir+"/errors_count")}
	if at := readInt(fsys, dir+"/last_error_time"); at > 0 {
		h.LastErrorTime = time.Unix(at, 0).UTC()
	}
	return h
}

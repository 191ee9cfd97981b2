// Package container runs a foreign program in isolation from the box, with Debian's crun.
//
// A [Runtime] opens a [Disk] of a fixed size, connects it to a [Network] that reaches only the
// internet, and starts one [Container] or several on both. If any part of the isolation cannot be set
// up, nothing starts. images/DESIGN.md gives the reasons for the design. The package needs Linux and
// root.
package container

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"path/filepath"
)

// ImageProgramDir is the [Config.ProgramDir] of a flashed box.
const ImageProgramDir = "/usr/libexec/containers"

// The errors of this package wrap one of these errors if a page can explain the cause.
var (
	ErrUnsupported = errors.New("this system has no container runtime")
	ErrNoIsolation = errors.New("cannot isolate the program with namespaces and seccomp")
	ErrNoLimits    = errors.New("cannot limit the program's memory, processes, processor and disk writes")
	ErrNoFirewall  = errors.New("cannot set up the program's network and firewall")
	ErrNoDisk      = errors.New("cannot mount the program's disk")
	ErrBoxDiskFull = errors.New("the box has no space for the program's disk")
	ErrDiskFull    = errors.New("the program's disk is full")
	ErrUnknownUser = errors.New("the image does not have the user that it runs as")
	ErrCannotStart = errors.New("cannot start the program") // for example, its executable is missing
)

// IDCount is the number of user and group IDs that a container has, beginning at [Disk.IDOffset].
const IDCount = 1 << 16

// GatewayAddr is the address of [Network.Gateway], from which visitors arrive.
const GatewayAddr = "240.0.0.1"

// MaxSides is the number of containers that can share a disk and a network with the main one.
const MaxSides = 7

// Config configures a [Runtime].
type Config struct {
	ProgramDir string // has crun and a statically linked catatonit; if empty, nothing can run
	StateDir   string // has one plain file for each disk, and nothing is mounted below it
	// Format writes an empty ext4 file system, as mkext4.CreateForSmallFiles does.
	Format func(dst io.WriterAt, size int64, label string) error
	// KeepFreeBytes is the space that a new disk must leave free in StateDir.
	KeepFreeBytes int64
}

// NetworkConfig configures a [Network]. Its functions may be nil, and are called concurrently.
type NetworkConfig struct {
	// IsCircleName reports whether DNS answers a name with [Network.Gateway]. The name is in lower
	// case and has no final dot.
	IsCircleName func(name string) bool
	// HouseAddrs returns the public addresses of the house, which the program must not reach. It is
	// called once a second.
	HouseAddrs func() []netip.Addr
	Resolver   *net.Resolver // looks up all other names; nil means the box's resolver

	// Sides has the [Spec.Name] of each side container, at most [MaxSides].
	Sides []string
	// HostNames has the names under which the containers reach each other, by [Spec.Name].
	HostNames map[string][]string
}

// Spec describes a container to run.
type Spec struct {
	Disk    *Disk // gives the IDs, and stores what the program writes outside its volumes
	Network *Network
	// Name is empty for the main container, which [Network.Dial] reaches. Otherwise it is one of
	// [NetworkConfig.Sides].
	Name     string
	Hostname string // empty means "service"

	// RootFS is the unpacked image, whose owners include Disk.IDOffset. It may be on any file system,
	// and is never modified.
	RootFS         string
	IsRootReadOnly bool
	// KeepsChanges keeps what the last container of this name has written outside its volumes.
	KeepsChanges bool
	// Volumes maps paths in the container to directories on Disk. As in Docker, a directory that is
	// missing or empty gets the owner and the content that the image has at that path.
	Volumes map[string]string
	Mounts  []Mount
	Files   []File
	// Tmpfs maps paths in the container to the sizes of empty folders in memory. Zero means
	// MemoryBytes.
	Tmpfs    map[string]int64
	ShmBytes int64 // the size of /dev/shm; zero means a quarter of MemoryBytes

	Args    []string
	Env     []string // NAME=VALUE; PATH, HOME and HOSTNAME have defaults
	WorkDir string   // empty means /
	User    string   // USER or USER:GROUP, by name or number; empty means root
	// HasInit makes catatonit process 1, instead of the program.
	HasInit         bool
	NoNewPrivileges bool // setuid programs keep the user of their caller
	// MemoryBytes limits all containers on Disk together. It must be the same for each.
	MemoryBytes int64
	Input       io.Reader // nil means no input
	Output      io.Writer // gets standard output and standard error, at most 1 MB a second
}

// Mount is like an entry of [Spec.Volumes], but can be read-only or show only a part of a directory.
type Mount struct {
	Dir, Target string
	// Subpath, unless it is empty, selects a file or a directory in Dir. No link leads out of Dir. If
	// it is missing, it is created: as an empty file if IsFile is set, and otherwise as a directory.
	Subpath    string
	IsFile     bool
	IsReadOnly bool
}

// File is a read-only file that exists only in memory.
type File struct {
	Target   string
	Content  string
	Mode     fs.FileMode
	UID, GID int // in the container
}

// ChangesDir returns the directory on a disk that holds what the container with the given
// [Spec.Name] has written outside its volumes. It is the upper directory of an overlay file system,
// and stays until the next start.
func ChangesDir(diskPath, name string) string {
	return filepath.Join(overlayDir(diskPath, name), "upper")
}

// overlayDirPrefix begins the names of the directories that a disk has for overlays.
const overlayDirPrefix = ".overlay"

func overlayDir(diskPath, name string) string {
	if name == "" {
		return filepath.Join(diskPath, overlayDirPrefix)
	}
	return filepath.Join(diskPath, overlayDirPrefix+"-"+name)
}

// Listener is a TCP port on which a program accepts connections.
type Listener struct {
	Addr netip.Addr
	Port int
}

// Usage says how full a [Disk] is. FreeBytes is zero if the disk has no room for another file.
type Usage struct{ UsedBytes, FreeBytes int64 }

// ExitError is the result of a program that has failed or was killed.
type ExitError struct {
	Code          int // 128 plus the signal's number for a program that a signal has ended
	IsOutOfMemory bool
}

func (e *ExitError) Error() string {
	if e.IsOutOfMemory {
		return "out of memory"
	}
	return fmt.Sprintf("exit status %d", e.Code)
}

// ExitCode returns e.Code, as the method of exec.ExitError does.
func (e *ExitError) ExitCode() int { return e.Code }

// wrap returns nil if err is nil, and otherwise an error that matches both kind and err.
func wrap(kind, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", kind, err)
}

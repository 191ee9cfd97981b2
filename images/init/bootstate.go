package main

import (
	"fmt"
	"io/fs"
	"log"
	"strings"
	"syscall"

	"redhen/images/layout"
)

// bootState is the box while it starts.
type bootState struct {
	root            fs.FS          // rooted at /
	faults          []layout.Fault // for redhen to tell
	fatalMessages   []string       // why redhen cannot run, for people
	missingDiskGUID string         // GUID of the data disk that is not there
	migration       *diskMigration // redhen does not run while its data moves
}

// recordFault notes what was found wrong, for redhen to tell: it runs all the same.
func (s *bootState) recordFault(f layout.Fault) {
	s.faults = append(s.faults, f)
	log.Printf("fault: %+v", f)
}

// recordFatal notes, for people, why redhen cannot run. There is nobody else to tell them.
func (s *bootState) recordFatal(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	s.fatalMessages = append(s.fatalMessages, text)
	log.Print(text)
}

// writeFaultsFile leaves what was found for redhen to show.
func (s *bootState) writeFaultsFile() {
	if len(s.faults) == 0 {
		return
	}
	if err := writeFileWithDir(layout.BootFaultsPath, layout.EncodeFaults(s.faults)); err != nil {
		log.Print(err)
	}
}

// releaseDescription names the system that runs, for gokrazy's log.
func (s *bootState) releaseDescription() string {
	b, err := layout.ReadSmallFile(s.root, strings.TrimPrefix(layout.ReleaseInfoDir, "/")+"/"+layout.ReleaseInfoFile)
	if err != nil {
		return "unknown"
	}
	return strings.TrimSpace(string(b))
}

// cmdline is the kernel's command line.
func (s *bootState) cmdline() string {
	b, err := fs.ReadFile(s.root, "proc/cmdline")
	if err != nil {
		log.Print(err)
	}
	return string(b)
}

func (s *bootState) runningSlot() layout.Slot {
	slot, _ := layout.SlotFromCmdline(s.cmdline())
	return slot
}

// mountKernelFilesystems mounts what is needed before gokrazy mounts the rest.
func mountKernelFilesystems() {
	for _, m := range []string{"devtmpfs /dev", "proc /proc", "sysfs /sys"} {
		fsType, mountPoint, _ := strings.Cut(m, " ")
		if err := syscall.Mount(fsType, mountPoint, fsType, 0, ""); err != nil && err != syscall.EBUSY {
			log.Printf("mount %s: %v", mountPoint, err)
		}
	}
}

// mountBootPartition mounts the FAT where settings come from and updates go to. A box runs
// without it.
func (s *bootState) mountBootPartition() {
	names, err := layout.FindBootDisk(s.root)
	if err != nil {
		return // told already
	}
	// Changes of names are on the card one after the other: of a file that gets another
	// name, the new one leads to it before the old one is gone.
	const flags = syscall.MS_NOSUID | syscall.MS_NODEV | syscall.MS_NOEXEC | syscall.MS_DIRSYNC
	err = syscall.Mount(names.Partition(layout.BootPartition), layout.BootDir, "vfat", flags, "umask=0077,flush")
	if err != nil {
		s.recordFault(layout.Fault{Code: layout.FaultSettingsUnreadable, Detail: err.Error()})
	}
}

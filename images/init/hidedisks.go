package main

import (
	"errors"
	"log"
	"os"
	"path"
	"syscall"

	"redhen/images/layout"
)

// sysBlockDir is where the kernel lists the disks.
const sysBlockDir = "/sys/block"

// withOtherDisksHidden has gokrazy set the system up while the card that runs seems to be the only disk. The
// partitions of all cards have the same GUIDs. Of two, the kernel takes its root from the first,
// and gokrazy would take the data from the last: from a gift that is still in the reader.
func (s *bootState) withOtherDisksHidden(boot func() error) error {
	names, err := layout.FindBootDisk(s.root)
	if err == nil {
		err = hideDisksExcept(path.Base(names.Disk))
	}
	if err != nil {
		log.Printf("hide other disks: %v", err) // checkDataMount sees whose data is mounted
		return boot()
	}
	return errors.Join(boot(), syscall.Unmount(sysBlockDir, syscall.MNT_DETACH))
}

// hideDisksExcept covers the list of disks with one that has this disk alone.
func hideDisksExcept(name string) error {
	entry := path.Join(sysBlockDir, name)
	target, err := os.Readlink(entry)
	if err != nil {
		return err
	}
	if err := syscall.Mount("tmpfs", sysBlockDir, "tmpfs", 0, ""); err != nil {
		return err
	}
	if err := os.Symlink(target, entry); err != nil {
		return errors.Join(err, syscall.Unmount(sysBlockDir, 0))
	}
	return nil
}

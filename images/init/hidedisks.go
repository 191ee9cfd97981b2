package main

import (
	"errors"
	"log"
	"os"
	"path"
	"syscall"

	"redhen/images/layout"
)

// sysBlockDir is the sysfs directory in which the kernel lists block devices.
const sysBlockDir = "/sys/block"

// withOtherDisksHidden calls boot, which has gokrazy set up the system, while the SD card that the
// box booted from appears to be the only disk.
//
// The partitions of all redhen SD cards have the same GUIDs. With two cards plugged in, the kernel
// takes its root file system from the first, but gokrazy would mount the data partition of the
// last. That could be a card that this box has written for someone else and that is still in the
// reader.
func (s *bootState) withOtherDisksHidden(boot func() error) error {
	names, err := layout.FindBootDisk(s.rootFS)
	if err == nil {
		err = hideDisksExcept(path.Base(names.Disk))
	}
	if err != nil {
		log.Printf("hide other disks: %v", err) // boot anyway; checkDataMount notices if the wrong SD card gets mounted
		return boot()
	}
	return errors.Join(boot(), syscall.Unmount(sysBlockDir, syscall.MNT_DETACH))
}

// hideDisksExcept mounts a tmpfs over /sys/block that lists only the named disk.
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

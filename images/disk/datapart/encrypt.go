package datapart

import (
	"errors"
	"os"

	"redhen/board/disk"
	"redhen/images/disk/datapart/mkext4"
)

// AllowEncryption adds the ext4 feature "encrypt" to the unmounted file system on device, like
// "tune2fs -O encrypt". File systems that earlier releases created lack it. The feature encrypts
// nothing by itself, and kernels without fscrypt still mount the file system.
//
// If the feature is already there, AllowEncryption writes nothing. Otherwise, after a power cut, it
// first mounts the file system at mountDir for a moment, so that the kernel replays the journal.
func AllowEncryption(device, mountDir string) error {
	if err := addEncryptFeature(device); !errors.Is(err, mkext4.ErrNeedsRecovery) {
		return err
	}
	if err := disk.MountReadOnly(device, mountDir, "ext4", ""); err != nil {
		return err
	}
	if err := disk.Unmount(mountDir); err != nil {
		return err
	}
	return addEncryptFeature(device)
}

// addEncryptFeature rewrites the primary superblock in place. The kernel rewrites the same two
// fields at every mount, so a power cut is no more dangerous here than during any other boot.
func addEncryptFeature(device string) error {
	f, err := os.OpenFile(device, os.O_RDWR|os.O_EXCL, 0) // O_EXCL fails if the device is mounted
	if err != nil {
		return err
	}
	defer f.Close()
	var b [mkext4.SuperblockSize]byte
	if _, err := f.ReadAt(b[:], superblockOffset); err != nil {
		return err
	}
	if changed, err := mkext4.AddEncryptFeature(&b); !changed {
		return err
	}
	return writeAndSync(f, b[:], superblockOffset)
}

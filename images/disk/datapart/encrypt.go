package datapart

import (
	"errors"
	"io"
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
	return withReplayedJournal(device, mountDir, addEncryptFeature)
}

// Grow extends the unmounted file system on device to the end of its partition, and reports whether
// it did. It does nothing for the file systems of releases up to 581f3db. Like [AllowEncryption], it
// may mount the file system at mountDir for a moment.
func Grow(device, mountDir string) (grown bool, err error) {
	err = withReplayedJournal(device, mountDir, func(f *os.File) error {
		size, err := f.Seek(0, io.SeekEnd)
		if err == nil {
			grown, err = mkext4.Grow(f, size)
		}
		return err
	})
	return grown, err
}

// withReplayedJournal calls edit with the open device. If edit returns [mkext4.ErrNeedsRecovery], it
// has the kernel replay the journal and calls edit again.
func withReplayedJournal(device, mountDir string, edit func(*os.File) error) error {
	try := func() error {
		f, err := os.OpenFile(device, os.O_RDWR|os.O_EXCL, 0) // O_EXCL fails if the device is mounted
		if err != nil {
			return err
		}
		defer f.Close()
		return edit(f)
	}
	if err := try(); !errors.Is(err, mkext4.ErrNeedsRecovery) {
		return err
	}
	if err := disk.MountReadOnly(device, mountDir, "ext4", ""); err != nil {
		return err
	}
	if err := disk.Unmount(mountDir); err != nil {
		return err
	}
	return try()
}

// addEncryptFeature rewrites the primary superblock in place. The kernel rewrites the same two
// fields at every mount, so a power cut is no more dangerous here than during any other boot.
func addEncryptFeature(f *os.File) error {
	var b [mkext4.SuperblockSize]byte
	if _, err := f.ReadAt(b[:], superblockOffset); err != nil {
		return err
	}
	if changed, err := mkext4.AddEncryptFeature(&b); !changed {
		return err
	}
	return writeAndSync(f, b[:], superblockOffset)
}

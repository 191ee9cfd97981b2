package install

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"

	"redhen/board/disk"
	"redhen/board/disk/fscrypt"
	"redhen/provision/statedir"
)

// isLocked reports whether the box has encrypted files that cannot be read at the moment.
func (c *Config) isLocked() bool {
	dir := filepath.Join(c.rootedPath(StateDir), statedir.EncryptedDir)
	isLocked, err := cmp.Or[fscrypt.Driver](c.Fscrypt, fscrypt.Kernel{}).IsLocked(dir)
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, fscrypt.ErrNotEncrypted) {
		return false
	}
	return isLocked || err != nil // for example, this kernel cannot decrypt them
}

// printEncryptionHint says why the box cannot encrypt its data on this machine, and what would
// help. It prints nothing if encryption works, or if the check itself fails.
func (c *Config) printEncryptionHint() {
	dir, err := filepath.EvalSymlinks(c.rootedPath(StateDir))
	if err != nil { // systemd creates the state directory at the first start
		dir = filepath.Dir(c.rootedPath(StateDir))
	}
	scratch, err := os.MkdirTemp(dir, ".redhen-")
	if err != nil {
		return
	}
	switch err := fscrypt.CheckSupport(fscrypt.Kernel{}, scratch); {
	case errors.Is(err, fscrypt.ErrFeatureOff):
		device := "DEVICE"
		if v, _ := disk.VolumeOf(os.DirFS("/"), dir); v.DeviceName != "" {
			device = "/dev/" + v.DeviceName
		}
		c.printLine("Optional: if your circle wants disk encryption, first run: sudo tune2fs -O encrypt %s", device)
		c.printLine("If tune2fs says that the device is busy, run it while the disk is not mounted, for example from a rescue system.")
	case errors.Is(err, fscrypt.ErrNoKernelSupport), errors.Is(err, fscrypt.ErrUnsupportedFileSystem):
		c.printLine("The box cannot encrypt its data, because the %v. To protect the data from theft, use this system's disk encryption.", err)
	}
}

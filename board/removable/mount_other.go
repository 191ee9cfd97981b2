//go:build !linux

package removable

import "errors"

// Mount returns [errors.ErrUnsupported], because redhen mounts disks only on Linux.
func (v Volume) Mount(deviceDir, dir string, mode MountMode) error { return errors.ErrUnsupported }

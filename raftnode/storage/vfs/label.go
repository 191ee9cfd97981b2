package vfs

import (
	"syscall"
	"unsafe"
)

// LabeledFile is implemented by a File that can store a label: a few bytes of metadata apart from
// its content. The label can be set even if the file is open read-only, and it follows the file
// when the file is renamed. Labels are not guaranteed to persist: a power cut, a copy of the file
// or the file system may drop them.
type LabeledFile interface {
	// Label returns the file's label, or nil if it has none.
	Label() []byte
	// SetLabel replaces the file's label. The new label must have 1 to MaxLabelSize bytes.
	SetLabel([]byte) error
}

// MaxLabelSize is the maximum length of a label in bytes.
const MaxLabelSize = 16

// labelXattrName is the name of the extended attribute that stores the label. It is NUL-terminated,
// as the system calls require.
const labelXattrName = "user.redhen\x00"

var _ LabeledFile = osFile{}

// Label reads the label from an extended attribute.
func (f osFile) Label() []byte {
	b := make([]byte, MaxLabelSize)
	n, err := f.xattrSyscall(syscall.SYS_FGETXATTR, b)
	if err != nil {
		return nil
	}
	return b[:n]
}

// SetLabel stores the label in an extended attribute.
func (f osFile) SetLabel(b []byte) error {
	_, err := f.xattrSyscall(syscall.SYS_FSETXATTR, b)
	return err
}

// xattrSyscall calls fgetxattr or fsetxattr for the label attribute. Package syscall offers only
// the path-based variants, and the path may refer to a different file by the time of the call.
func (f osFile) xattrSyscall(trap uintptr, value []byte) (int, error) {
	n, _, errno := syscall.Syscall6(trap, f.Fd(), uintptr(unsafe.Pointer(unsafe.StringData(labelXattrName))),
		uintptr(unsafe.Pointer(unsafe.SliceData(value))), uintptr(len(value)), 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

package vfs

import (
	"syscall"
	"unsafe"
)

// Labelled is a File that can bear a few bytes beside its content, also when it is open for reading only. They go with the
// file when it is renamed. Nothing promises that they stay: a power cut, a copy or the file system may leave them out.
type Labelled interface {
	// Label returns them, nil when there are none.
	Label() []byte
	// SetLabel replaces them by 1 to MaxLabel bytes.
	SetLabel([]byte) error
}

// MaxLabel is the most bytes of a label.
const MaxLabel = 16

// labelName is that of the extended attribute, as the system takes it.
const labelName = "user.redhen\x00"

var _ Labelled = osFile{}

// Label reads an extended attribute.
func (f osFile) Label() []byte {
	b := make([]byte, MaxLabel)
	n, err := f.attribute(syscall.SYS_FGETXATTR, b)
	if err != nil {
		return nil
	}
	return b[:n]
}

// SetLabel sets an extended attribute.
func (f osFile) SetLabel(b []byte) error {
	_, err := f.attribute(syscall.SYS_FSETXATTR, b)
	return err
}

// attribute is fgetxattr or fsetxattr; package syscall has them by path alone, and a path may be another file's by then.
func (f osFile) attribute(call uintptr, value []byte) (int, error) {
	n, _, errno := syscall.Syscall6(call, f.Fd(), uintptr(unsafe.Pointer(unsafe.StringData(labelName))),
		uintptr(unsafe.Pointer(unsafe.SliceData(value))), uintptr(len(value)), 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

package vfs

import (
	"syscall"
	"unsafe"
)

// LabeledFile is a File that can bear a few bytes beside its content, also when it is open for reading only. They go with the
// file when it is renamed. Nothing promises that they stay: a power cut, a copy or the file system may leave them out.
type LabeledFile interface {
	// Label returns them, nil when there are none.
	Label() []byte
	// SetLabel replaces them by 1 to MaxLabelSize bytes.
	SetLabel([]byte) error
}

// MaxLabelSize is the most bytes of a label.
const MaxLabelSize = 16

// labelXattrName is that of the extended attribute, as the system takes it.
const labelXattrName = "user.redhen\x00"

var _ LabeledFile = osFile{}

// Label reads an extended attribute.
func (f osFile) Label() []byte {
	b := make([]byte, MaxLabelSize)
	n, err := f.xattrSyscall(syscall.SYS_FGETXATTR, b)
	if err != nil {
		return nil
	}
	return b[:n]
}

// SetLabel sets an extended attribute.
func (f osFile) SetLabel(b []byte) error {
	_, err := f.xattrSyscall(syscall.SYS_FSETXATTR, b)
	return err
}

// xattrSyscall is fgetxattr or fsetxattr; package syscall has them by path alone, and a path may be another file's by then.
func (f osFile) xattrSyscall(trap uintptr, value []byte) (int, error) {
	n, _, errno := syscall.Syscall6(trap, f.Fd(), uintptr(unsafe.Pointer(unsafe.StringData(labelXattrName))),
		uintptr(unsafe.Pointer(unsafe.SliceData(value))), uintptr(len(value)), 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

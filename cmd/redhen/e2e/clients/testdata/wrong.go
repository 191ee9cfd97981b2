package time

import (
	"syscall"
	"unsafe"
)

var wrong = func() *int64 {
	name, ok := syscall.Getenv("REDHEN_TEST_CLOCK")
	if !ok {
		return new(int64)
	}
	fd, _ := syscall.Open(name, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	b, err := syscall.Mmap(fd, 0, 8, syscall.PROT_READ, syscall.MAP_SHARED)
	if err != nil {
		panic(err)
	}
	return (*int64)(unsafe.Pointer(&b[0]))
}()

func wrongBy() int64 { return *wrong }

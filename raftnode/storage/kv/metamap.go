package kv

import (
	"os"
	"syscall"
)

// mappedMetaPages is a memory mapping of the two meta pages of an open state file. Every
// transaction checks these pages first, and reading them with system calls would cost more than
// most transactions. bbolt's own mapping cannot serve, because it may move while none is open.
type mappedMetaPages []byte

func mapMetaPages(file *os.File) (mappedMetaPages, error) {
	b, err := syscall.Mmap(int(file.Fd()), 0, 2*pageSize, syscall.PROT_READ, syscall.MAP_SHARED)
	return b, os.NewSyscallError("mmap", err)
}

// newest is like [readNewestMetaPage]. A page that the disk cannot read causes [ErrDamaged].
func (p mappedMetaPages) newest() (m metaPage, err error) {
	err = recoverReadPanics(func() (err error) {
		m, err = chooseNewestMetaPage(p[:pageSize], p[pageSize:])
		return err
	})
	return m, err
}

func (p mappedMetaPages) unmap() error { return syscall.Munmap(p) }

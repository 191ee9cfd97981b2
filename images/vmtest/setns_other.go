//go:build !amd64

package vmtest

const sysSetns = 268 // system call number (linux, asm-generic/unistd.h)

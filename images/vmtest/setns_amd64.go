package vmtest

const sysSetns = 308 // number of the system call (linux, asm/unistd_64.h)

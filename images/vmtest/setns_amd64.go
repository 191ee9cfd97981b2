package vmtest

const sysSetns = 308 // system call number (linux, asm/unistd_64.h)

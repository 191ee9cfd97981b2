package card

import (
	"os"
	"syscall"
)

// fadviseDontNeed is POSIX_FADV_DONTNEED.
const fadviseDontNeed = 4

// dropPageCache drops what the kernel remembers of a file that is synced, so that it is read
// from the card itself. Where that is refused, reading back still finds what went
// wrong on the way to the kernel.
func dropPageCache(f *os.File) {
	syscall.Syscall6(syscall.SYS_FADVISE64, f.Fd(), 0, 0, fadviseDontNeed, 0, 0)
}

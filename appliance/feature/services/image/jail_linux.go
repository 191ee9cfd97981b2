package image

import (
	"cmp"
	"fmt"
	"os"
	"runtime"
	"syscall"
)

// runJailed calls run on a thread whose root directory is dir, and passes the path under which run
// sees dir. umoci already keeps paths inside the root, so this is a second barrier. It needs root;
// for other users, run sees the whole file system.
func runJailed(dir string, run func(dir string) error) error {
	if os.Geteuid() != 0 {
		return run(dir)
	}
	result := make(chan error)
	go func() {
		runtime.LockOSThread()
		if syscall.Gettid() == os.Getpid() {
			// The main thread never ends, and /proc/self shows its root. Holding it makes the next
			// goroutine take another thread.
			defer runtime.UnlockOSThread()
			result <- runJailed(dir, run)
			return
		}
		result <- runOnThisThread(dir, run) // the thread stays locked, so it ends with the goroutine
	}()
	return <-result
}

func runOnThisThread(dir string, run func(dir string) error) error {
	outside, err := os.Open("/")
	if err != nil {
		return err
	}
	defer outside.Close()
	if err := syscall.Unshare(syscall.CLONE_FS); err != nil {
		return fmt.Errorf("unshare the root directory: %w", err)
	}
	// The thread ends a little after the caller continues, and must not keep the disk busy.
	defer func() { _ = cmp.Or(outside.Chdir(), syscall.Chroot(".")) }()
	if err := cmp.Or(syscall.Chroot(dir), syscall.Chdir("/")); err != nil {
		return fmt.Errorf("chroot to %s: %w", dir, err)
	}
	syscall.Umask(0o022)
	return run("/")
}

package boxproc

import (
	"os"
	"time"
)

// RemoveAllWithRetry removes a directory tree. It retries on failure, because processes that are
// exiting may still write to the directory.
func RemoveAllWithRetry(dir string) error {
	var err error
	for range 600 {
		if err = os.RemoveAll(dir); err == nil {
			return nil
		}
		time.Sleep(100 * time.Millisecond) // uses the real clock, because it waits for operating system processes
	}
	return err
}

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
		time.Sleep(100 * time.Millisecond) // real time, because these are real processes
	}
	return err
}

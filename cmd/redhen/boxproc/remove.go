package boxproc

import (
	"os"
	"time"
)

// RemoveAllWithRetry removes a folder into which processes may still write while they end.
func RemoveAllWithRetry(dir string) error {
	var err error
	for range 600 {
		if err = os.RemoveAll(dir); err == nil {
			return nil
		}
		time.Sleep(100 * time.Millisecond) // real processes
	}
	return err
}

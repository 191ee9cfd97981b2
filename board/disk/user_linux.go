package disk

import (
	"fmt"
	"runtime"

	"golang.org/x/sys/unix"
)

// AccessAs calls f on a thread that accesses files as a user and a group, without root's exemptions;
// see setfsuid(2). Calls may be nested. Goroutines that f starts are not affected.
func AccessAs(uid, gid int, f func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	// These calls report no errors. They return the previous ID, and -1 changes nothing.
	previousGID, _ := unix.SetfsgidRetGid(gid)
	defer unix.Setfsgid(previousGID)
	previousUID, _ := unix.SetfsuidRetUid(uid)
	defer unix.Setfsuid(previousUID)
	if current, _ := unix.SetfsuidRetUid(-1); current != uid {
		return fmt.Errorf("access files as user %d: %w", uid, unix.EPERM)
	}
	return f()
}

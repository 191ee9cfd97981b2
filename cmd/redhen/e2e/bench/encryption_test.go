//go:build bench

package bench

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"testing"
	"time"

	"redhen/appliance/feature/encryption"
	"redhen/appliance/frontend/api"
	"redhen/board/disk/fscrypt/fscrypttest"
)

// machineProc is opened before TestMain mounts the proc file system of its own PID namespace.
var machineProc, errMachineProc = os.OpenRoot("/proc")

// TestEncryption_CPUTimePerGB compares an encrypted box with an unencrypted one. The boxes take
// turns. The times include the kernel's worker threads, because those decrypt what is read.
func TestEncryption_CPUTimePerGB(t *testing.T) {
	requireTools(t)
	must(t, errMachineProc)
	if fscrypttest.KernelWorkerTime(machineProc.FS()) == 0 {
		t.Skip("the kernel's worker threads are not visible, as in a container")
	}
	const size, rounds = 100e6, 11
	var boxes [2]*testBox
	var clients [2]userClient
	for i := range boxes {
		disk := newLoopDisk(t)
		disk.bypassHostCache(t)
		c := newCircle(t, disk.mountPoint)
		boxes[i], clients[i] = c.boxes[0], c.addUser(t, c.boxes[0], "mia").clientFor(c.boxes[0])
	}
	boxes[1].encrypt(t)
	rows := []string{"encrypted_upload", "encrypted_download_from_disk", "encrypted_download_from_cache"}
	var times [3][2][]time.Duration
	for round := range rounds {
		for i, b := range boxes {
			measure := func(row int, request func() error) {
				kernel := fscrypttest.KernelWorkerTime(machineProc.FS())
				own := b.process().cpuTimeDuring(t, func() { must(t, request()) })
				times[row][i] = append(times[row][i], own+max(0, fscrypttest.KernelWorkerTime(machineProc.FS())-kernel))
			}
			name := fmt.Sprint("film", round)
			download := func() error { return clients[i].davRequestNoBody(http.MethodGet, name, io.Discard) }
			measure(0, func() error { return clients[i].putFile(name, randomData(size)) })
			evictFromPageCache(t, b.StateDir)
			measure(1, download)
			measure(2, download)
		}
	}
	for row, name := range rows {
		printMeasurement(name, median(times[row][1]).Seconds()*1e9/size, "s/GB", median(times[row][0]).Seconds()*1e9/size)
	}
}

// encrypt turns on encryption at a box that is alone in its circle, and waits until it is locked.
func (b *testBox) encrypt(t *testing.T) {
	for _, op := range []api.Op[encryption.LockRequest, encryption.LockResult]{encryption.EnableLock, encryption.SetLockMode} {
		eventually(t, func() error {
			_, err := op.Call(t.Context(), b.Client, encryption.LockRequest{KeeperLogin: "keeper-" + b.name, Password: testPassword, Mode: "always"})
			return err
		})
	}
	eventually(t, func() error {
		s, err := encryption.GetLockStatus.Get(t.Context(), b.Client)
		if err == nil && (len(s.Boxes) != 1 || s.Boxes[0].State != "locked") {
			err = fmt.Errorf("the status is %+v", s)
		}
		return err
	})
}

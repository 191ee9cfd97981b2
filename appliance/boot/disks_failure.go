package boot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"redhen/appliance/core"
	"redhen/appliance/health/degraded"
	"redhen/appliance/system/identity"
	"redhen/board/disk"
	"redhen/provision/bootconfig"
	"redhen/provision/ident"
	"redhen/provision/sleep"
	"redhen/provision/statedir"
)

// To the storage layer, a file on a disconnected or failing disk looks like a corrupt file. The
// code in this file tells the two apart, so that a box does not report intact data as lost.

const (
	// diskPollsPerRetry is how often a box checks its disk within [Config.DegradedRetryDelay]. By
	// default that is once a second.
	diskPollsPerRetry = 5
	// readProbeMaxAge is how long the result of probeStateFiles stays cached.
	readProbeMaxAge = 10 * time.Second
	// maxProbedFileBytes limits how much of each file probeStateFiles reads.
	maxProbedFileBytes = 64 << 20
)

// stateDisk is the disk that holds the state directory. It is safe for concurrent use.
type stateDisk struct {
	machineFS    fs.FS
	dir          string
	pollInterval time.Duration
	// device is the block device as it was when the box started. It is empty if there is none, or
	// if sysfs does not list it, as in some containers.
	device disk.DeviceNumber

	mu       sync.Mutex // guards the fields below
	probedAt time.Time
	probeErr error
}

func newStateDisk(cfg Config) *stateDisk {
	d := &stateDisk{machineFS: cfg.MachineFS, dir: cfg.StateDir, pollInterval: cfg.DegradedRetryDelay / diskPollsPerRetry}
	if device, ok := disk.DeviceOf(d.machineFS, core.CanonicalPath(d.dir)); ok && device.IsConnected(d.machineFS) {
		d.device = device
	}
	return d
}

// isDisconnected reports whether the device on which the box started is gone.
func (d *stateDisk) isDisconnected() bool {
	return d.device != "" && !d.device.IsConnected(d.machineFS)
}

// isMountDead reports whether the state directory is currently on a device that sysfs does not list
// as connected.
func (d *stateDisk) isMountDead() bool {
	device, ok := disk.DeviceOf(d.machineFS, core.CanonicalPath(d.dir))
	return ok && !device.IsConnected(d.machineFS)
}

// isRemounted reports whether the box's data is accessible again after a disconnection. If the disk
// was merely unmounted, the state directory is empty, and a start would create a new box in it.
func (d *stateDisk) isRemounted() bool {
	_, err := os.Stat(filepath.Join(d.dir, statedir.RaftLogDir))
	_, encryptedErr := os.Stat(filepath.Join(d.dir, statedir.EncryptedDir)) // locked after a new mount
	return (err == nil || encryptedErr == nil) && !d.isMountDead()
}

// watch returns an error as soon as the disk is disconnected, or nil when ctx is done.
func (d *stateDisk) watch(ctx context.Context) error {
	for d.device != "" && sleep.For(ctx, d.pollInterval) == nil {
		if d.isDisconnected() {
			return fmt.Errorf("block device %s is disconnected", d.device)
		}
	}
	return nil
}

// explain returns the disk failure that has caused reason, or reason itself if the disk works.
func (d *stateDisk) explain(reason degraded.Reason) degraded.Reason {
	if reason.IsZero() {
		return reason
	}
	if reason.IsFixedByReset() && !d.isDisconnected() {
		if err := d.cachedReadError(); err != nil {
			reason = degraded.Reason{Code: degraded.CodeDiskIOError, Detail: err.Error(), FilesReadable: reason.CanReadFiles()}
		}
	}
	// A process that started after the disconnection has never seen the device.
	failsIO := reason.Code == degraded.CodeDiskIOError || reason.Code == degraded.CodeDiskReadOnly
	if d.isDisconnected() || failsIO && d.isMountDead() {
		return degraded.Reason{Code: degraded.CodeDiskDisconnected, Detail: reason.Detail}
	}
	return reason
}

func (d *stateDisk) cachedReadError() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.probedAt.IsZero() || time.Since(d.probedAt) >= readProbeMaxAge {
		d.probeErr, d.probedAt = probeStateFiles(statedir.DataDir(d.dir)), time.Now()
	}
	return d.probeErr
}

// probeStateFiles reads the box key and all copies of the circle state, including quarantined ones.
// It returns the first I/O error and ignores all other errors.
func probeStateFiles(dir string) error {
	if _, err := os.ReadDir(filepath.Join(dir, statedir.ShardsDir)); errors.Is(err, syscall.EIO) {
		return err
	}
	circleFiles, _ := fs.Glob(os.DirFS(dir), statedir.ShardsDir+"/"+ident.CircleShard.String()+"*") // fails only for a malformed pattern
	for _, name := range append(circleFiles, statedir.KeyFile, statedir.BackupKeyFile) {
		f, err := os.Open(filepath.Join(dir, name))
		if err == nil {
			_, err = io.CopyN(io.Discard, f, maxProbedFileBytes)
			f.Close()
		}
		if errors.Is(err, syscall.EIO) {
			return err
		}
	}
	return nil
}

// rememberedState is what the fallback server needs from a state directory that has become
// unreadable. With it, the box stays on its Wi-Fi network and keeps its name.
type rememberedState struct {
	identityRecord identity.Record
	settings       memorySettingsStore
}

// rememberState copies the state that the fallback server needs out of a box that has stopped.
func (m *machine) rememberState() *rememberedState {
	r := &rememberedState{identityRecord: m.identityRecord.Get()}
	_ = bootconfig.Save(&r.settings, m.firstBoot.ImportedSettings()) // saving to memory never fails
	return r
}

// memorySettingsStore is a [bootconfig.SettingsStore] that lasts until the process exits.
type memorySettingsStore struct{ content []byte }

// Load implements [bootconfig.SettingsStore].
func (s *memorySettingsStore) Load() ([]byte, error) {
	if s.content == nil {
		return nil, fs.ErrNotExist
	}
	return s.content, nil
}

// Save implements [bootconfig.SettingsStore].
func (s *memorySettingsStore) Save(content []byte) error {
	s.content = content
	return nil
}

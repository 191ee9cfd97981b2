// Package vfstest is a disk in memory that loses its power, fills up, fails and
// rots on command, so that a test can prove what a format survives.
//
// What a power cut leaves is drawn from the seed: of every 512-byte sector written
// since its file was last synced, any content it has had since then (or garbage, see
// Garbage); of a file's size, the old or the new one; of the creations, renames and
// removals since the directory was last synced, any subset. Equal seeds and equal
// calls give equal disks.
package vfstest

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"slices"
	"sync"
	"syscall"

	"redhen/raftnode/storage/vfs"
)

// SectorSize is the unit that a power cut keeps or loses as a whole, in bytes.
const SectorSize = 512

// ErrPowerCut is what every operation returns from the power cut until Restart or Resume,
// and what handles opened before the cut return for ever.
var ErrPowerCut = errors.New("power cut")

// Disk is a simulated disk. All methods are safe for concurrent use; the zero
// value is not usable.
type Disk struct {
	mu                sync.Mutex
	rng               *rand.Rand
	files             map[string]*inode
	dirs              map[string]bool
	durableFiles      map[string]*inode // the files as of each directory's last sync
	pendingDirOps     []dirOp           // what was done to names since, in order
	poweredOff        bool
	powerLostCh       chan struct{} // closed when the power goes
	restartEpoch      int           // counts power cuts; an older handle is dead
	capacityBytes     int64
	usedBytes         int64
	operationCount    int
	powerCutAtOp      int
	injectedErrors    map[int]error
	stats             Stats
	garbageOnPowerCut bool
	ignoreSyncs       bool
	syncGate          chan struct{} // syncs of files wait until it is closed; nil: they do not
}

var _ vfs.FS = (*Disk)(nil)

// Stats counts what was done to a disk since New.
type Stats struct {
	Writes, Syncs, DirSyncs int
	BytesWritten            int64 // written, before any rounding to sectors
}

// New returns an empty disk of unlimited size, whose accidents are drawn from the seed.
func New(seed uint64) *Disk {
	return &Disk{
		rng:            rand.New(rand.NewPCG(seed, 0x7265646865)),
		files:          map[string]*inode{},
		dirs:           map[string]bool{".": true, "/": true},
		durableFiles:   map[string]*inode{},
		powerLostCh:    make(chan struct{}),
		injectedErrors: map[int]error{},
	}
}

// OperationCount returns how many operations that change the disk were begun: writes,
// syncs, truncations, creations, renames, removals, new directories.
func (d *Disk) OperationCount() int { d.mu.Lock(); defer d.mu.Unlock(); return d.operationCount }

// Stats returns the counters.
func (d *Disk) Stats() Stats { d.mu.Lock(); defer d.mu.Unlock(); return d.stats }

// CutPowerAt cuts the power at the n-th operation from now on; 1 is the next, 0 means
// never. A write that is cut may leave any of its sectors behind, a sync has done nothing for sure.
func (d *Disk) CutPowerAt(n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.powerCutAtOp = 0
	if n > 0 {
		d.powerCutAtOp = d.operationCount + n
	}
}

// FailAt lets the n-th operation from now on return err. A write that fails has
// written a part, a sync that fails forgets that the sectors were dirty, as Linux does.
func (d *Disk) FailAt(n int, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.injectedErrors[d.operationCount+n] = err
}

// SetCapacity limits the disk to that many bytes of written sectors; 0 means no
// limit. It may be less than what is used: then nothing more can be added.
func (d *Disk) SetCapacity(bytes int64) { d.mu.Lock(); defer d.mu.Unlock(); d.capacityBytes = bytes }

// UsedBytes returns the bytes of all written sectors of all files that have a name.
func (d *Disk) UsedBytes() int64 { d.mu.Lock(); defer d.mu.Unlock(); return d.usedBytes }

// SetGarbageOnPowerCut lets a power cut also leave nonsense in a sector that was being written.
func (d *Disk) SetGarbageOnPowerCut(on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.garbageOnPowerCut = on
}

// SetIgnoreSyncs lets Sync and SyncDir return nil without making anything durable.
func (d *Disk) SetIgnoreSyncs(on bool) { d.mu.Lock(); defer d.mu.Unlock(); d.ignoreSyncs = on }

// StallSyncs has every sync of a file wait until goOn is called.
func (d *Disk) StallSyncs() (resume func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	gate := make(chan struct{})
	d.syncGate = gate
	return func() { close(gate) }
}

func (d *Disk) waitForSyncGate() {
	d.mu.Lock()
	gate := d.syncGate
	d.mu.Unlock()
	if gate != nil {
		<-gate
	}
}

// CutPower cuts the power now, until Restart or Resume.
func (d *Disk) CutPower() { d.mu.Lock(); defer d.mu.Unlock(); d.powerOff() }

// IsPoweredOff reports whether the power is cut.
func (d *Disk) IsPoweredOff() bool { d.mu.Lock(); defer d.mu.Unlock(); return d.poweredOff }

// PowerLost returns a channel that is closed when the power is cut next.
func (d *Disk) PowerLost() <-chan struct{} { d.mu.Lock(); defer d.mu.Unlock(); return d.powerLostCh }

func (d *Disk) powerOff() {
	if !d.poweredOff {
		d.poweredOff = true
		close(d.powerLostCh)
	}
}

func (d *Disk) powerOn() {
	if d.poweredOff {
		d.poweredOff, d.powerLostCh = false, make(chan struct{})
	}
	d.powerCutAtOp = 0
	d.injectedErrors = map[int]error{}
	d.restartEpoch++
}

// Restart brings the disk back as the power cut left it; without a cut before,
// it cuts the power first. Plans made by CutPowerAt and FailAt are forgotten.
func (d *Disk) Restart() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.applyPowerCutToDirs()
	for _, name := range slices.Sorted(maps.Keys(d.files)) {
		d.files[name].applyPowerCut(d.rng, d.garbageOnPowerCut)
	}
	d.powerOn()
	d.recomputeUsedBytes()
}

// ResumeAfterKill is what follows when not the power was cut but only the program killed: everything
// written is still there, synced or not. Old handles and plans are forgotten as by Restart.
func (d *Disk) ResumeAfterKill() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.powerOn()
}

// Clone returns a copy with its own accidents, drawn from the seed. Open handles stay with d.
func (d *Disk) Clone(seed uint64) *Disk {
	d.mu.Lock()
	defer d.mu.Unlock()
	c := New(seed)
	copies := map[*inode]*inode{}
	dup := func(n *inode) *inode {
		if n != nil && copies[n] == nil {
			copies[n] = n.clone()
		}
		return copies[n]
	}
	for name, n := range d.files {
		c.files[name] = dup(n)
	}
	for name, n := range d.durableFiles {
		c.durableFiles[name] = dup(n)
	}
	for _, op := range d.pendingDirOps {
		op.inode = dup(op.inode)
		c.pendingDirOps = append(c.pendingDirOps, op)
	}
	c.dirs = maps.Clone(d.dirs)
	c.capacityBytes, c.usedBytes, c.garbageOnPowerCut, c.ignoreSyncs = d.capacityBytes, d.usedBytes, d.garbageOnPowerCut, d.ignoreSyncs
	if d.poweredOff {
		c.powerOff()
	}
	return c
}

// FlipBit inverts one bit (0–7) of a file, durably; rot, not a write.
func (d *Disk) FlipBit(name string, offset int64, bit uint) error {
	return d.CorruptFile(name, func(b []byte) { b[offset] ^= 1 << (bit % 8) })
}

// CorruptFile lets fn change the bytes of a file in place, durably; fn must not keep the slice.
func (d *Disk) CorruptFile(name string, fn func([]byte)) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.files[path.Clean(name)]
	if n == nil {
		return &fs.PathError{Op: "alter", Path: name, Err: fs.ErrNotExist}
	}
	fn(n.data)
	n.markSynced()
	return nil
}

// beginOperation counts an operation and says whether it happens. cut is true when the
// power goes in the middle of it.
func (d *Disk) beginOperation(op, name string) (cut bool, err error) {
	if d.poweredOff {
		return false, ErrPowerCut
	}
	d.operationCount++
	if d.operationCount == d.powerCutAtOp {
		d.powerOff()
		return true, ErrPowerCut
	}
	if err := d.injectedErrors[d.operationCount]; err != nil {
		return false, &fs.PathError{Op: op, Path: name, Err: err}
	}
	return false, nil
}

// reserveSectors takes n sectors from the free ones and returns how many there were.
func (d *Disk) reserveSectors(n int64) int64 {
	if d.capacityBytes > 0 {
		n = max(0, min(n, (d.capacityBytes-d.usedBytes)/SectorSize))
	}
	d.usedBytes += n * SectorSize
	return n
}

func (d *Disk) recomputeUsedBytes() {
	d.usedBytes = 0
	for _, n := range d.files {
		d.usedBytes += n.allocatedSectorCount() * SectorSize
	}
}

// OpenFile opens or creates a file in a directory that exists.
func (d *Disk) OpenFile(name string, flag int) (vfs.File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	name = path.Clean(name)
	if d.poweredOff {
		return nil, ErrPowerCut
	}
	n := d.files[name]
	switch {
	case d.dirs[name]:
		return nil, &fs.PathError{Op: "open", Path: name, Err: syscall.EISDIR}
	case n != nil && flag&(os.O_CREATE|os.O_EXCL) == os.O_CREATE|os.O_EXCL:
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrExist}
	case n == nil && (flag&os.O_CREATE == 0 || !d.dirs[path.Dir(name)]):
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	case n == nil:
		if err := d.createFile(name); err != nil {
			return nil, err
		}
		n = d.files[name]
	case flag&os.O_TRUNC != 0:
		if _, err := d.beginOperation("truncate", name); err != nil {
			return nil, err
		}
		d.usedBytes -= n.truncate(0) * SectorSize
	}
	return &fileHandle{disk: d, inode: n, name: name, restartEpoch: d.restartEpoch, writable: flag&(os.O_RDWR|os.O_WRONLY) != 0}, nil
}

func (d *Disk) createFile(name string) error {
	cut, err := d.beginOperation("create", name)
	if err == nil && d.capacityBytes > 0 && d.usedBytes+SectorSize > d.capacityBytes {
		err = &fs.PathError{Op: "create", Path: name, Err: syscall.ENOSPC}
	}
	if err == nil || cut {
		d.recordDirOp(dirOp{newPath: name, inode: &inode{}})
	}
	return err
}

// Rename moves a file to another name of this disk, replacing what is there.
func (d *Disk) Rename(oldname, newname string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	oldname, newname = path.Clean(oldname), path.Clean(newname)
	if n := d.files[oldname]; n == nil || !d.dirs[path.Dir(newname)] {
		return d.notExistError("rename", oldname)
	}
	cut, err := d.beginOperation("rename", oldname)
	if err == nil || cut {
		d.recordDirOp(dirOp{oldPath: oldname, newPath: newname, inode: d.files[oldname]})
	}
	return err
}

// Remove removes a file. An open handle keeps reading it.
func (d *Disk) Remove(name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	name = path.Clean(name)
	if d.files[name] == nil {
		return d.notExistError("remove", name)
	}
	cut, err := d.beginOperation("remove", name)
	if err == nil || cut {
		d.recordDirOp(dirOp{oldPath: name, inode: d.files[name]})
	}
	return err
}

func (d *Disk) notExistError(op, name string) error {
	if d.poweredOff {
		return ErrPowerCut
	}
	return &fs.PathError{Op: op, Path: name, Err: fs.ErrNotExist}
}

// ReadDir returns the sorted base names of the files and directories in a directory.
func (d *Disk) ReadDir(name string) ([]string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	name = path.Clean(name)
	if d.poweredOff || !d.dirs[name] {
		return nil, d.notExistError("readdir", name)
	}
	var names []string
	for f := range d.files {
		if path.Dir(f) == name {
			names = append(names, path.Base(f))
		}
	}
	for f := range d.dirs {
		if path.Dir(f) == name && f != name {
			names = append(names, path.Base(f))
		}
	}
	slices.Sort(names)
	return names, nil
}

// MkdirAll makes a directory and its parents; each is durable when it exists.
func (d *Disk) MkdirAll(name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for name = path.Clean(name); !d.dirs[name]; name = path.Dir(name) {
		if d.files[name] != nil {
			return &fs.PathError{Op: "mkdir", Path: name, Err: syscall.ENOTDIR}
		}
		if _, err := d.beginOperation("mkdir", name); err != nil {
			return err
		}
		d.dirs[name] = true
	}
	return nil
}

// SyncDir makes what was done to the names in a directory durable.
func (d *Disk) SyncDir(name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	name = path.Clean(name)
	if !d.dirs[name] {
		return d.notExistError("syncdir", name)
	}
	cut, err := d.beginOperation("syncdir", name)
	if err == nil {
		d.stats.DirSyncs++
	}
	if (err == nil || cut && d.rng.IntN(2) == 0) && !d.ignoreSyncs {
		d.syncDirOps(name)
	}
	return err
}

// String describes the disk for a failing test.
func (d *Disk) String() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return fmt.Sprintf("disk of %d files, %d bytes used, %d operations, %d name changes not synced", len(d.files), d.usedBytes, d.operationCount, len(d.pendingDirOps))
}

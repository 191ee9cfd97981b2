package vfstest

import (
	"maps"
	"path"
)

// dirOp is a change to directory entries: a creation (oldPath is empty), a removal (newPath is
// empty) or a rename.
type dirOp struct {
	oldPath, newPath           string
	inode                      *inode
	oldDirSynced, newDirSynced bool // the directory was synced after the change
}

// recordDirOp applies op to the file names that programs see, and records op as not yet durable.
func (d *Disk) recordDirOp(op dirOp) {
	op.oldDirSynced, op.newDirSynced = op.oldPath == "", op.newPath == ""
	if replaced := d.files[op.newPath]; replaced != nil && replaced != op.inode {
		d.usedBytes -= replaced.allocatedSectorCount() * SectorSize
	}
	if op.newPath == "" {
		d.usedBytes -= op.inode.allocatedSectorCount() * SectorSize
	}
	op.applyTo(d.files)
	d.pendingDirOps = append(d.pendingDirOps, op)
}

// applyTo applies the change to a map from paths to files. A rename or removal has no effect if the
// map does not have the file under its old path.
func (o dirOp) applyTo(names map[string]*inode) {
	if o.oldPath != "" {
		if names[o.oldPath] != o.inode {
			return
		}
		delete(names, o.oldPath)
	}
	if o.newPath != "" {
		names[o.newPath] = o.inode
	}
}

// syncDirOps makes the pending changes in dir durable, in their original order. A rename between
// two directories becomes durable when both directories have been synced.
func (d *Disk) syncDirOps(dir string) {
	var rest []dirOp
	for _, op := range d.pendingDirOps {
		op.oldDirSynced = op.oldDirSynced || path.Dir(op.oldPath) == dir
		op.newDirSynced = op.newDirSynced || path.Dir(op.newPath) == dir
		if op.oldDirSynced && op.newDirSynced {
			op.applyTo(d.durableFiles)
		} else {
			rest = append(rest, op)
		}
	}
	d.pendingDirOps = rest
}

// applyPowerCutToDirs simulates the effect of a power cut on directories. A random subset of the
// unsynced changes survives.
func (d *Disk) applyPowerCutToDirs() {
	for _, op := range d.pendingDirOps {
		if d.rng.IntN(2) == 0 {
			op.applyTo(d.durableFiles)
		}
	}
	d.pendingDirOps = nil
	clear(d.files)
	maps.Copy(d.files, d.durableFiles)
}

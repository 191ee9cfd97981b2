package vfstest

import "path"

// dirOp is one change of names: a creation (no from), a removal (no to) or a rename.
type dirOp struct {
	oldPath, newPath           string
	inode                      *inode
	oldDirSynced, newDirSynced bool // that directory was synced since
}

// recordDirOp does op to the names that programs see, and remembers it as not durable.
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

// applyTo does the change to a set of names. A rename or removal of a file that the
// set does not have is no change.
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

// syncDirOps makes the changes in dir durable. A rename between two directories
// is durable when both were synced. Order among the durable ones is kept.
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

// applyPowerCutToDirs lets a power cut keep any subset of the changes not synced.
func (d *Disk) applyPowerCutToDirs() {
	for _, op := range d.pendingDirOps {
		if d.rng.IntN(2) == 0 {
			op.applyTo(d.durableFiles)
		}
	}
	d.pendingDirOps = nil
	clear(d.files)
	for name, n := range d.durableFiles {
		d.files[name] = n
	}
}

package raftnodetest

import "errors"

var errBoxRunning = errors.New("the box runs")

// SnapshotDisk copies the whole disk of a box that is down. The returned function replaces the disk
// with that copy. The box must be down then, too.
func (b *Box) SnapshotDisk() (restore func() error, err error) {
	if b.Node != nil {
		return nil, errBoxRunning
	}
	memory, dir := b.Disk.Clone(b.circle.cfg.Seed), b.circle.T.TempDir()
	return func() error {
		if b.Node != nil {
			return errBoxRunning
		}
		b.Disk.Disk = memory.Clone(b.circle.cfg.Seed)
		return copyDir(b.dir, dir)
	}, copyDir(dir, b.dir)
}

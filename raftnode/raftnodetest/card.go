package raftnodetest

import "errors"

var errRuns = errors.New("the box runs")

// CopyCard copies the whole disk of a box that is down. putBack puts the copy in the
// place of the disk, when the box is down again.
func (b *Box) CopyCard() (putBack func() error, err error) {
	if b.Node != nil {
		return nil, errRuns
	}
	memory, dir := b.Disk.Clone(b.c.cfg.Seed), b.c.T.TempDir()
	return func() error {
		if b.Node != nil {
			return errRuns
		}
		b.Disk.Disk = memory.Clone(b.c.cfg.Seed)
		return copyDir(b.dir, dir)
	}, copyDir(dir, b.dir)
}

package backup

import (
	"context"
	"io/fs"
	"os"

	"redhen/appliance/feature/backups/store"
	"redhen/board/disk"
)

// IsOnOwnDisk reports whether a directory is on the disk that has the box's own data, even if it is in
// another partition.
func (s *Service) IsOnOwnDisk(dir string) bool {
	return s.sharesFileSystem(dir) || areOnOneDisk(os.DirFS("/"), resolve(dir), resolve(s.cfg.StateDir))
}

// areOnOneDisk compares the disks of two absolute paths. machine is rooted at /.
func areOnOneDisk(machine fs.FS, a, b string) bool {
	first, firstErr := disk.VolumeOf(machine, a)
	second, secondErr := disk.VolumeOf(machine, b)
	return firstErr == nil && secondErr == nil && first.Disk.Name == second.Disk.Name
}

// noteOwnDisk records for the status whether a directory of this box is on the box's own disk. The status
// cannot find that out itself, because a network file system may not answer.
func (s *Service) noteOwnDisk(ctx context.Context, t Target) {
	if t.Kind != Directory {
		return
	}
	if _, err := store.OpenReadOnlyAs(t.Path, s.cfg.DirectoryOwner); err != nil {
		return // an empty mount point says nothing about the disk
	}
	isOwn := s.IsOnOwnDisk(t.Path)
	s.job(t.ID, func(j *job) { j.isOnOwnDisk = &isOwn })
	if isOwn != t.IsOnOwnDisk && s.sharesFindings() && !s.cfg.Node.Partitioned() {
		ctx, cancel := context.WithTimeout(ctx, writeTimeout)
		defer cancel()
		_ = s.Update(ctx, t.ID, func(t *Target) { t.IsOnOwnDisk = isOwn }) // the next run tries again
	}
}

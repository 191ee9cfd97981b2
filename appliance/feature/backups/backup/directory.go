package backup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/store"
)

// sharedDiskReserve is the free space that a backup leaves on the box's own disk.
const sharedDiskReserve = 512 << 20

// prepareDirectory checks that a directory can take this circle's backups, and creates the store.
func (s *Service) prepareDirectory(ctx context.Context, t Target, keys format.Keys) error {
	has := func(name string) bool { _, err := os.Lstat(filepath.Join(t.Path, name)); return err == nil }
	isStore := has("lock") || has("objects") && has("snapshots")
	switch {
	case !filepath.IsAbs(t.Path):
		return s.refusal("relative", t)
	case strings.HasPrefix(resolve(t.Path)+"/", resolve(s.cfg.StateDir)+"/"):
		return s.refusal("in-state", t)
	case !isStore && (has("objects") || has("snapshots") || has("index") || has("status")):
		return s.refusal("in-use", t)
	case isPrivateTemp(resolve(t.Path)):
		return s.refusal("private-tmp", t)
	}
	if source, err := store.OpenReadOnlyAs(t.Path, s.cfg.DirectoryOwner); err == nil {
		if _, err := s.listOwn(ctx, t, source, keys); err != nil {
			return err
		}
	}
	dir, err := store.Open(store.Config{Dir: t.Path, Owner: s.cfg.DirectoryOwner})
	switch {
	case errors.Is(err, store.ErrBusy): // it is a target already
		return nil
	case errors.Is(err, syscall.ENOTDIR):
		return s.refusal("no-directory", t)
	case err != nil:
		return err
	}
	return dir.Close()
}

// noteExistingBackups makes the history of a new target describe the newest backup in its directory. If that
// cannot be read now, the first run finds it.
func (s *Service) noteExistingBackups(ctx context.Context, t *Target, keys format.Keys) {
	dir, err := store.Open(store.Config{Dir: t.Path, Owner: s.cfg.DirectoryOwner, MustExist: true})
	if err != nil {
		return
	}
	defer dir.Close()
	all, _ := s.listAllOwn(ctx, *t, dir, keys)
	t.History.noteIncomplete(all...)
	list := format.OnlyComplete(all)
	if len(list) == 0 {
		return
	}
	t.History.noteBackup(list[len(list)-1])
	t.History.Generations = 0         // the first run is due, as for any new target
	t.History.Dropped = dir.Dropped() // that damage is no news
}

// resolve returns an absolute path without symbolic links. The last elements need not exist.
func resolve(path string) string {
	path, _ = filepath.Abs(path) // an unknown working directory leaves nothing to compare
	if real, err := filepath.EvalSymlinks(path); err == nil || filepath.Dir(path) == path {
		return real
	}
	return filepath.Join(resolve(filepath.Dir(path)), filepath.Base(path))
}

// isPrivateTemp reports whether systemd deletes a path when the service stops; see PrivateTmp in
// systemd.exec(5).
func isPrivateTemp(path string) bool {
	mounts, _ := os.ReadFile("/proc/self/mountinfo") // only Linux has it
	return (strings.HasPrefix(path+"/", "/tmp/") || strings.HasPrefix(path+"/", "/var/tmp/")) && strings.Contains(string(mounts), "/tmp /tmp ") && strings.Contains(string(mounts), "/systemd-private-")
}

// sharesFileSystem reports whether a directory is on the file system that has the box's own data.
func (s *Service) sharesFileSystem(dir string) bool {
	var a, b syscall.Stat_t
	return syscall.Stat(dir, &a) == nil && syscall.Stat(s.cfg.StateDir, &b) == nil && a.Dev == b.Dev
}

func (s *Service) readDirectory(_ context.Context, t Target) (format.Source, func() error, error) {
	source, err := store.OpenReadOnlyAs(t.Path, s.cfg.DirectoryOwner)
	return source, func() error { return nil }, err
}

// openDirectory fails unless Add has prepared the directory, so an empty mount point stays empty.
func (s *Service) openDirectory(_ context.Context, t Target) (format.Store, func() error, error) {
	cfg := store.Config{Dir: t.Path, Owner: s.cfg.DirectoryOwner, MustExist: true, IsOftenAway: true, KeepsMonthly: true, Uptime: s.cfg.Uptime, Now: s.cfg.Now}
	if s.sharesFileSystem(t.Path) {
		cfg.MinFreeBytes = sharedDiskReserve
	}
	dir, err := store.Open(cfg)
	if err != nil {
		return nil, nil, err
	}
	return dir, dir.Close, nil
}

// maintain prunes and scrubs a directory or disk, all of it if it is small or suspect.
func (s *Service) maintain(ctx context.Context, dir *store.Dir, isSuspect bool, h *History) (err error) {
	if isSuspect || dir.IsSmall() {
		err = dir.Scrub(ctx)
	}
	if err == nil {
		err = dir.Maintain(ctx)
	}
	h.IsPruningHeld = dir.Usage().NeedsConfirmation()
	return err
}

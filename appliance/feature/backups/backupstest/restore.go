package backupstest

import (
	"path/filepath"
	"syscall"
	"testing"

	"redhen/appliance/account"
	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/rebuild"
	"redhen/board/disk/fscrypt/fscrypttest"
	"redhen/provision/ident"
	"redhen/provision/testtier/testkit"
)

// Restoration restores a backup onto a stopped box, as "redhen backup restore" does.
type Restoration struct {
	*testing.T
	rebuild.Box
	Backup *rebuild.Backup
}

// PrepareSnapshot prepares the box for restoring the backup s.
func (r *Restoration) PrepareSnapshot(s format.Snapshot, request rebuild.Request) error {
	c, err := r.Backup.ReadCircle(r.Context(), s)
	if err != nil {
		return err
	}
	return r.Prepare(r.Context(), c, request)
}

// DownloadFrom downloads the files of the prepared backup.
func (r *Restoration) DownloadFrom(source format.Source) (rebuild.Losses, error) {
	return r.Download(r.Context(), source, func(int) {})
}

// NewRestoration opens the backups in a directory for a box with the given state directory.
func NewRestoration(t *testing.T, from Directory, stateDir string) *Restoration {
	code, err := format.ParseCode(from.Code)
	testkit.Must(t, err)
	b, err := rebuild.OpenDir(t.Context(), filepath.Dir(from.Path), code)
	testkit.Must(t, err)
	key, err := ident.NewKey(nil)
	testkit.Must(t, err)
	return &Restoration{t, rebuild.Box{
		StateDir: stateDir, Key: key, Hasher: account.NewHasher(account.HashCost{Passes: 1, MemoryKiB: 8}), Fscrypt: fscrypttest.Fake{},
		FreeSpace: func() (int64, error) { return 1 << 40, nil },
	}, b}
}

// AsKeeper returns a request that makes the given user the keeper of the restored box.
func AsKeeper(login string) rebuild.Request {
	return rebuild.Request{Keeper: appliancetest.UserFor(login)}
}

// RestoreOntoNewBox restores the newest backup, and starts the box, which finishes the restore.
func RestoreOntoNewBox(t *testing.T, w *appliancetest.Env, name string, from Directory, request rebuild.Request) *appliancetest.Box {
	t.Helper()
	b := w.AddStoppedBox(name, "", w.Net.AddMachine())
	r := NewRestoration(t, from, b.StateDir)
	testkit.Must(t, r.PrepareSnapshot(r.Backup.Newest(), request))
	if losses, err := r.DownloadFrom(r.Backup.Source); err != nil || losses.Count > 0 {
		t.Fatalf("restore: %+v, %v", losses, err)
	}
	b.KeeperLogin = request.Keeper.LoginName
	b.Start()
	b.WaitSettled()
	return b
}

// BreakLikeALostDevice creates a socket file. Opening it fails with ENXIO, which pauses a download.
func BreakLikeALostDevice(path string) error { return syscall.Mknod(path, syscall.S_IFSOCK|0o600, 0) }

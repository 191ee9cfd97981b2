// Package backupstest backs up and restores the boxes of a simulated circle, for the tests of
// this feature and for those in package appliancetest.
package backupstest

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"slices"
	"testing"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/backups"
	"redhen/appliance/feature/backups/backup"
	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/partner"
	"redhen/appliance/feature/backups/store"
	"redhen/appliance/health/status"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

// Directory is a directory to which a box sends backups.
type Directory struct {
	T          *testing.T
	Path, Code string
}

// Snapshots lists the backups in the directory.
func (d Directory) Snapshots() ([]format.Snapshot, error) {
	source, err := store.OpenReadOnly(d.Path)
	testkit.Must(d.T, err)
	code, err := format.ParseCode(d.Code)
	testkit.Must(d.T, err)
	return format.List(d.T.Context(), source, code)
}

// WantFiles reads every content of the newest snapshot with the code alone, and checks that the given
// ones, each of one chunk, are among them.
func (d Directory) WantFiles(want ...[]byte) format.Snapshot {
	t, ctx := d.T, d.T.Context()
	t.Helper()
	list, err := d.Snapshots()
	testkit.Must(t, err)
	source, _ := store.OpenReadOnly(d.Path)
	newest := list[len(list)-1]
	reader := format.NewReader(source, newest.Keys)
	index, err := reader.Index(ctx, newest)
	testkit.Must(t, err)
	for _, stream := range index.Spaces {
		state := kv.NewLayer(kv.EmptyReader{})
		testkit.Must(t, reader.Records(ctx, stream, func(key, value []byte) error { state.Put(key, value); return nil }))
		for c := range (catalog.View{Reader: state}).RetainedContents() {
			for h, err := range manifest.Walk(ctx, c, reader.Chunk) {
				testkit.Must(t, err)
				data, err := reader.Chunk(ctx, h)
				testkit.Must(t, err)
				want = slices.DeleteFunc(slices.Clone(want), func(b []byte) bool { return bytes.Equal(b, data) })
			}
		}
	}
	if len(want) > 0 {
		t.Errorf("backup %d lacks %d files", newest.Sequence, len(want))
	}
	return newest
}

// AddDirectory makes a new temporary directory a backup target of the box.
func AddDirectory(t *testing.T, b *appliancetest.Box) Directory {
	path := filepath.Join(t.TempDir(), "new", "backup")
	return Directory{t, path, appliancetest.AtSocket(t, b, backupapi.AddBackupDirectory, SignedRequest(b, backupapi.BackupRequest{Dir: path})).Code}
}

// SignedRequest adds the login and password of the box's keeper to r.
func SignedRequest(b *appliancetest.Box, r backupapi.BackupRequest) backupapi.BackupRequest {
	r.KeeperLogin, r.Password = b.KeeperLogin, appliancetest.PasswordFor(b.KeeperLogin)
	return r
}

// RunAll does what "redhen backup run" does.
func RunAll(t *testing.T, b *appliancetest.Box) (backupapi.BackupProgress, error) {
	return appliancetest.AtSocket(t, b, backupapi.RunBackup.Job(), backupapi.RunBackupRequest{})(t.Context(), func(backupapi.BackupProgress) {})
}

// MustRun runs all backups, and returns the state of the first target.
func MustRun(t *testing.T, b *appliancetest.Box) status.Backup {
	t.Helper()
	last, err := RunAll(t, b)
	testkit.Must(t, err)
	return last.Targets[0]
}

// PartnerRemote returns what the box knows of the partner that stores its backups.
func PartnerRemote(t *testing.T, b *appliancetest.Box) (r partner.Remote) {
	testkit.Must(t, json.Unmarshal(backupsOf(b).Targets()[0].Partner, &r))
	return r
}

func backupsOf(b appliancetest.AnyBox) *backup.Service {
	return appliancetest.Module[*backups.Module](b).Service
}

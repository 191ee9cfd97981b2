package appliancetest_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/store"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/health/eventlog"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

var socketCaller = api.Caller{Credential: api.BySocket, Translator: i18n.English()}

func signedBackupRequest(b *appliancetest.Box, r backupapi.BackupRequest) backupapi.BackupRequest {
	r.KeeperLogin, r.Password = b.KeeperLogin, appliancetest.PasswordFor(b.KeeperLogin)
	return r
}

// backupDirectory is a directory to which a box sends backups.
type backupDirectory struct {
	t          *testing.T
	path, code string
}

func addBackupDirectory(t *testing.T, b *appliancetest.Box) backupDirectory {
	path := filepath.Join(t.TempDir(), "new", "backup")
	return backupDirectory{t, path, atSocket(t, b, backupapi.AddBackupDirectory, signedBackupRequest(b, backupapi.BackupRequest{Dir: path})).Code}
}

// runAllBackups does what "redhen backup run" does.
func runAllBackups(t *testing.T, b *appliancetest.Box) (backupapi.BackupProgress, error) {
	return atSocket(t, b, backupapi.RunBackup.Job(), backupapi.RunBackupRequest{})(t.Context(), func(backupapi.BackupProgress) {})
}

func mustRunBackup(t *testing.T, b *appliancetest.Box) status.Backup {
	t.Helper()
	last, err := runAllBackups(t, b)
	must(t, err)
	return last.Targets[0]
}

func (d backupDirectory) snapshots() ([]format.Snapshot, error) {
	source, err := store.OpenReadOnly(d.path)
	must(d.t, err)
	code, err := format.ParseCode(d.code)
	must(d.t, err)
	return format.List(d.t.Context(), source, code)
}

// wantFiles reads every content of the newest snapshot with the code alone, and checks that the given
// ones, each of one chunk, are among them.
func (d backupDirectory) wantFiles(want ...[]byte) format.Snapshot {
	t, ctx := d.t, d.t.Context()
	t.Helper()
	list, err := d.snapshots()
	must(t, err)
	source, _ := store.OpenReadOnly(d.path)
	newest := list[len(list)-1]
	reader := format.NewReader(source, newest.Keys)
	index, err := reader.Index(ctx, newest)
	must(t, err)
	for _, stream := range index.Spaces {
		state := kv.NewLayer(kv.EmptyReader{})
		must(t, reader.Records(ctx, stream, func(key, value []byte) error { state.Put(key, value); return nil }))
		for c := range (catalog.View{Reader: state}).RetainedContents() {
			for h, err := range manifest.Walk(ctx, c, reader.Chunk) {
				must(t, err)
				data, err := reader.Chunk(ctx, h)
				must(t, err)
				want = slices.DeleteFunc(slices.Clone(want), func(b []byte) bool { return bytes.Equal(b, data) })
			}
		}
	}
	if len(want) > 0 {
		t.Errorf("backup %d lacks %d files", newest.Sequence, len(want))
	}
	return newest
}

func oneChunkFile() []byte {
	b := make([]byte, 20_000)
	rand.Read(b)
	return b
}

func hasBackupFault(t *testing.T, b *appliancetest.Box, code status.FaultCode) bool {
	return slices.ContainsFunc(reportedFaults(t, b), func(f status.Fault) bool { return f.Code == code })
}

func TestBackup_SendsToDirectoryAndRepairsIt(t *testing.T) {
	withWebEnv(t, func(t *testing.T, w *appliancetest.Env) {
		mill, photo := startBoxWithCircle(w, "mill", "Mill Lane", "Henhouse", "anna", w.Net.AddMachine()), oneChunkFile()
		mill.MustWrite("anna", "/photo", photo)
		dir := addBackupDirectory(t, mill)
		if b := mustRunBackup(t, mill); b.LastCheck.IsZero() || b.Bytes < int64(len(photo)) {
			t.Errorf("first backup: %+v", b)
		}
		dir.wantFiles(photo)

		objects, _ := filepath.Glob(filepath.Join(dir.path, "objects", "*", "*"))
		for i, file := range objects {
			if i%2 == 0 {
				must(t, os.Remove(file))
			} else {
				must(t, os.WriteFile(file, oneChunkFile(), 0o600))
			}
		}
		if b := mustRunBackup(t, mill); b.DamagedObjects < len(objects)/2 || b.IsDamageLeft || !hasBackupFault(t, mill, status.CodeBackupDamaged) {
			t.Errorf("after damage to %d objects: %+v", len(objects), b)
		}
		dir.wantFiles(photo)

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		wrong := backupapi.BackupRequest{KeeperLogin: "anna", Password: "wrong"}
		if out, err := backupapi.GetBackupCode.Do(ctx, mill.Operations(), socketCaller, wrong); err == nil || out.Code != "" {
			t.Errorf("the code for a wrong password: %q, %v", out.Code, err)
		}
		shown, err := json.Marshal([]any{atSocket(t, mill, boxapi.GetStatus, api.None{}), atSocket(t, mill, backupapi.ListBackups, api.None{}), mill.RecentEvents()})
		must(t, err)
		text := strings.ToLower(strings.ReplaceAll(string(shown)+strings.Join(mill.Log.LinesContaining(), ""), "-", ""))
		if !strings.Contains(text, `"last_check"`) || strings.Contains(text, strings.ToLower(strings.ReplaceAll(dir.code, "-", ""))) {
			t.Error("the status lacks the backup, or reveals its code")
		}
		if !slices.ContainsFunc(mill.RecentEvents(), func(l eventlog.Line) bool { return strings.Contains(l.Description, "viewed the backup code") }) {
			t.Error("the event log does not say that the code was shown")
		}
	})
}

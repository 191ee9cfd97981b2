//go:build !race || long

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/rebuild"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/imports/importer/importertest"
	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/provision/atomicfile"
	"redhen/provision/statedir"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/storage/chunk"
)

// readFilesBelow returns the hash of each file by its path.
func readFilesBelow(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	testkit.Must(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			var data []byte
			data, err = os.ReadFile(filepath.Join(dir, path))
			files[path] = chunk.Sum(data).String()
		}
		return err
	}))
	return files
}

func TestBackupExtract_EqualsTheExportAndSurvivesDamage(t *testing.T) {
	testtier.LongOnly(t)
	ctx, state, out, disk := t.Context(), t.TempDir(), t.TempDir(), t.TempDir()
	box, _, objects := runBoxWithBucket(t, state)
	redhen := func(stdin string, args ...string) (string, error) {
		var output bytes.Buffer
		err := run(ctx, append([]string{"--state", state}, args...), strings.NewReader(stdin), &output, &output)
		return output.String(), err
	}
	mustRun := func(stdin string, args ...string) string {
		t.Helper()
		said, err := redhen(stdin, args...)
		testkit.Must(t, err)
		return said
	}
	anna, err := box.Circle().Account("anna")
	testkit.Must(t, err)
	put := func(spaceName, path string, data []byte) *space.FS {
		files, err := box.Space(ctx, anna.ID, spaceName)
		testkit.Must(t, err)
		_, err = files.Put(ctx, path, bytes.NewReader(data), space.PutOptions{Props: map[string][]byte{photometa.CaptionProp: []byte("Eggs")}})
		testkit.Must(t, err)
		return files
	}
	summer, err := albumsOf(box).CreateAlbum(ctx, anna.ID, album.CreateOptions{Title: "Été/2024"})
	testkit.Must(t, err)
	video := make([]byte, 2*chunk.MaxSize+5)
	rand.NewChaCha8([32]byte{}).Read(video)
	put(summer.SpaceName, "/a.jpg", importertest.FakeJPEG(1, 100, time.Time{}))
	put("anna", "/empty", nil)
	files := put("anna", "/video.mp4", video)
	_, err = organizerOf(box).AddCollection(ctx, files, organizer.KindCalendar, "Choir", "#112233", "")
	testkit.Must(t, errors.Join(err, putKeysAsObjects(ctx, objects, []string{"a//b:c", "../../up"})))

	var added backupapi.BackupCode
	testkit.Must(t, json.Unmarshal([]byte(mustRun("a good enough password\n", "backup", "add", "--dir", disk+"/redhen", "--keeper", "anna", "--json")), &added))
	mustRun("", "backup", "run")
	mustRun("", "export", "anna", out+"/export", "--all")
	want := readFilesBelow(t, out+"/export")
	delete(want, "About this export.txt")
	put("anna", "/later", []byte("later"))
	mustRun("", "backup", "run")

	stored := readFilesBelow(t, disk+"/redhen/objects")
	mustRun("\ufeff"+strings.ToUpper(added.Code)+" \r\n", "backup", "extract", "--from", disk, "--to", out+"/first", "--date", "1")
	if diff := cmp.Diff(want, readFilesBelow(t, out+"/first/anna")); diff != "" || len(want) < 8 || len(readFilesBelow(t, out+"/first")) != len(want) {
		t.Errorf("the export has %d files; -export +extracted:\n%s", len(want), diff)
	}
	if !maps.Equal(stored, readFilesBelow(t, disk+"/redhen/objects")) {
		t.Error("extracting changed the backup")
	}
	if said := mustRun("", "backup", "fetch", "Anna", "VIDEO.mp4"); !strings.Contains(said, "Copied 1 file") {
		t.Errorf("fetch said %q", said)
	}

	for _, c := range []struct {
		stdin, want string
		args        []string
	}{
		{format.NewKeys().Code().String(), format.ErrWrongCode.Error(), nil},
		{added.Code[1:], format.ErrMistypedCode.Error(), nil},
		{"", "no backup code given", nil},
		{added.Code, "These exist:\n   2", []string{"--date", "1.1.2020"}},
		{added.Code, "is not a day", []string{"--date", "soon"}},
		{added.Code, format.ErrNoBackup.Error(), []string{"--from", out + "/export"}},
	} {
		_, err := redhen(c.stdin, append([]string{"backup", "extract", "--from", disk, "--to", out + "/refused"}, c.args...)...)
		if _, statErr := os.Stat(out + "/refused"); err == nil || !strings.Contains(err.Error(), c.want) || statErr == nil {
			t.Errorf("want %q and no folder, got %v", c.want, err)
		}
	}

	mirror := t.TempDir()
	testkit.Must(t, os.CopyFS(mirror, os.DirFS(disk)))
	for path := range stored {
		if info, _ := os.Stat(filepath.Join(disk, "redhen/objects", path)); info.Size() > chunk.MaxSize {
			testkit.Must(t, os.Truncate(filepath.Join(disk, "redhen/objects", path), 5000))
			break
		}
	}
	report, err := redhen(added.Code, "backup", "extract", "--from", disk, "--to", out+"/damaged")
	got := readFilesBelow(t, out+"/damaged/anna")
	if exitCode(err) != 1 || !strings.HasPrefix(err.Error(), "The export is incomplete: ") ||
		!strings.Contains(report, "This is backup 2 of") || !strings.Contains(report, "/anna/Files/video.mp4: "+format.ErrDamaged.Error()) ||
		got["Files/video.mp4"] != "" || got["Files/later"] == "" || got["Files/empty"] == "" {
		t.Errorf("with a damaged object: %v\n%s\n%v", err, report, got)
	}

	mustRun(added.Code, "backup", "extract", "--from", disk, "--also-from", mirror, "--to", out+"/mirrored")
	if got := readFilesBelow(t, out+"/mirrored/anna"); got["Files/video.mp4"] != chunk.Sum(video).String() {
		t.Errorf("with a second target: %v", got)
	}

	for path := range stored { // opening a socket fails with ENXIO, like a device that is gone
		file := filepath.Join(mirror, "redhen/objects", path)
		if info, _ := os.Stat(file); info.Size() > chunk.MaxSize {
			testkit.Must(t, errors.Join(os.Remove(file), syscall.Mknod(file, syscall.S_IFSOCK|0o600, 0)))
		}
	}
	_, err = redhen(added.Code, "backup", "extract", "--from", mirror, "--to", out+"/unplugged")
	if exitCode(err) != 1 || !strings.HasPrefix(err.Error(), "The backup can’t be read: ") {
		t.Errorf("with a disk that is gone: %v", err)
	}

	restore := []string{"backup", "restore", "--no-lan", "--from", disk, "--state", t.TempDir()}
	said, err := redhen(added.Code+"\na good enough password\n", restore...)
	if exitCode(err) != 1 || !strings.Contains(err.Error(), "incomplete for 1 file,") || !strings.Contains(said, "Not restored: anna/video.mp4") ||
		!strings.Contains(said, "redhen backup fetch") {
		t.Errorf("a partial restore says %q, %v", said, err)
	}
}

// objectRemover removes each object that is read through it.
type objectRemover struct {
	format.Source
	dir string
}

func (r objectRemover) Get(ctx context.Context, name format.Name) ([]byte, error) {
	data, err := r.Source.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	return data, os.Remove(filepath.Join(r.dir, "objects", name.String()[:2], name.String()))
}

func TestBackupExtract_DateWithLostAccountsKeepsItsFilesAndTheirOwner(t *testing.T) {
	testtier.LongOnly(t)
	ctx, state, out, disk := t.Context(), t.TempDir(), t.TempDir(), t.TempDir()
	box, _, _ := runBoxWithBucket(t, state)
	redhen := func(stdin string, args ...string) (string, error) {
		var output bytes.Buffer
		err := run(ctx, append([]string{"--state", state}, args...), strings.NewReader(stdin), &output, &output)
		return output.String(), err
	}
	var added backupapi.BackupCode
	said := testkit.Value(redhen("a good enough password\n", "backup", "add", "--dir", disk, "--keeper", "anna", "--json"))
	testkit.Must(t, json.Unmarshal([]byte(said), &added))
	anna := testkit.Value(box.Circle().Account("anna"))
	files := testkit.Value(box.Space(ctx, anna.ID, "anna"))
	for _, version := range []string{"1", "2", "3", "4", "5"} {
		testkit.Value(files.Put(ctx, "/diary", strings.NewReader(version), space.PutOptions{}))
		testkit.Value(redhen("", "backup", "run"))
	}
	found := testkit.Value(rebuild.OpenDir(ctx, disk, testkit.Value(format.ParseCode(added.Code))))
	fourth := found.Snapshots[3]
	index := testkit.Value(format.NewReader(found.Source, fourth.Keys).Index(ctx, fourth))
	_, _, err := format.NewReader(objectRemover{found.Source, disk}, fourth.Keys).Inspect(ctx, index.Circle[0], true)
	testkit.Must(t, err)

	said, err = redhen(added.Code, "backup", "extract", "--from", disk, "--to", out, "--date", "4")
	if exitCode(err) != 1 || !strings.Contains(said, "This is backup 4 of") || !strings.Contains(said, "settings are as of") {
		t.Errorf("got %v:\n%s", err, said)
	}
	if got, err := os.ReadFile(out + "/anna/Files/diary"); string(got) != "4" {
		t.Errorf("the diary is %q, %v; the files are %v", got, err, readFilesBelow(t, out))
	}
}

func TestSurvivorDirectories_FollowBothBoxes(t *testing.T) {
	state := t.TempDir()
	if o := survivorDirectories(state, rebuild.IPFSChoice{Bootstrap: []string{"own"}}); o.DisableIPFS || len(o.IPFSBootstrap) != 1 {
		t.Errorf("with own contacts: %+v", o)
	}
	if !survivorDirectories(state, rebuild.IPFSChoice{IsOff: true}).DisableIPFS {
		t.Error("the search ignores the choice in the backup")
	}
	testkit.Must(t, atomicfile.WriteBoolSetting(filepath.Join(state, statedir.PublicDHTSwitchFile), false))
	if !survivorDirectories(state, rebuild.IPFSChoice{}).DisableIPFS {
		t.Error("the search ignores the choice at the blank box")
	}
}

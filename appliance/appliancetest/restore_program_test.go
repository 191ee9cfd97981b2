//go:build long

package appliancetest_test

import (
	"bytes"
	"context"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance"
	"redhen/appliance/appliancetest"
	"redhen/appliance/core"
	"redhen/appliance/feature/backups/backupstest"
	"redhen/appliance/feature/services"
	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/hosting/hostingtest"
	"redhen/appliance/feature/services/image"
	"redhen/appliance/feature/services/image/imagetest"
	"redhen/appliance/feature/services/service"
	"redhen/board/container"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

// installNotes installs the service "notes", with an image of about that size and the data folder /data.
func installNotes(t *testing.T, b *appliancetest.Box, imageBytes int) {
	keeper := appliancetest.MustAccountID(t, b, b.KeeperLogin)
	s := testkit.Value(servicesOf(b).Create(t.Context(), keeper, "notes", service.Change{Audience: service.AudiencePublic}))
	b.WaitSettled()
	layer := imagetest.Files(t, map[string]string{"notes": string(appliancetest.RandomBytes(1, imageBytes))})
	archive := imagetest.Archive(t, imagetest.New(t, "amd64", imagetest.Config{Entrypoint: []string{"/notes"}}, layer))
	store := service.Objects(b.RaftNode().Space(s.ID))
	info := testkit.Value(image.Import(t.Context(), store, bytes.NewReader(archive), t.TempDir(), image.Options{}))
	must(t, servicesOf(b).SetProgram(t.Context(), keeper, "notes", func(p *circlestate.Program) error {
		*p = circlestate.Program{Image: info.Digest, Architectures: []string{"amd64"}, Port: 80, MemoryMiB: 256, DiskMiB: 64}
		p.Volumes = []string{"/data"}
		return nil
	}, nil))
}

// allowNotes lets a box run the service, and returns a function that waits until it does.
func allowNotes(t *testing.T, w *appliancetest.Env, b *appliancetest.Box) (waitUntilRunning func()) {
	host := appliancetest.Module[*services.Module](b).ProgramHost
	notes := testkit.Value(servicesOf(b).ByName("notes"))
	must(t, host.Consent(notes))
	return func() {
		w.WaitUntil("the program runs", 5*time.Minute, func() bool {
			return testkit.Value(host.LocalStatus(notes.ID)).State == hosting.StateRunning
		})
	}
}

// What has 100 bytes is stored in the file list, and is therefore back at once.
func TestBackgroundRestore_ProgramStartsOnceItsImageAndDataAreBack(t *testing.T) {
	t.Run("image", func(t *testing.T) { testProgramAfterRestore(t, 100_000, 100) })
	t.Run("data", func(t *testing.T) { testProgramAfterRestore(t, 100, 100_000) })
}

func testProgramAfterRestore(t *testing.T, imageBytes, dataBytes int) {
	machines := map[string]*hosting.Machine{}
	for _, name := range []string{"mill", "new"} {
		machines[name] = hostingtest.NewMachine(t, "amd64", hostingtest.Files)
	}
	synctest.Test(t, func(t *testing.T) {
		features := func(b *appliancetest.Box) core.FeatureList {
			return appliance.Features(appliance.Options{Services: services.Options{Machine: machines[b.Name]}})
		}
		w := appliancetest.New(t, features, appliancetest.Config{EnableWebUI: true})
		mill := appliancetest.StartBoxWithCircle(w, "mill", "Mill Lane", "Henhouse", "anna", w.Net.AddMachine())
		installNotes(t, mill, imageBytes)
		allowNotes(t, w, mill)()
		data := appliancetest.RandomBytes(2, dataBytes)
		mill.NewBrowser().Do("PUT", "/~notes/diary", bytes.NewReader(data)).WantStatus(http.StatusOK)
		time.Sleep(2 * time.Minute) // the box saves the data folder
		dir := backupstest.AddDirectory(t, mill)
		backupstest.MustRun(t, mill)
		appliancetest.DestroyAll(w)

		b := backupstest.RestoreListsOntoStoppedBox(t, w, "new", dir, "anna")
		must(t, os.Rename(dir.Path, dir.Path+".away"))
		b.Start()
		anna := b.LoggedInBrowser("anna")
		waitUntilRunning := allowNotes(t, w, b)
		anna.WaitForText("/services/notes", "@program.problem.in-backup").WantNo("@program.state.blocked|house=Mill Lane")
		time.Sleep(3 * time.Minute)
		b.NewBrowser().Do("GET", "/~notes/diary", nil).WantStatus(http.StatusServiceUnavailable)

		must(t, os.Rename(dir.Path+".away", dir.Path))
		waitUntilRunning()
		if b.NewBrowser().Do("GET", "/~notes/diary", nil).WantStatus(http.StatusOK).Body != string(data) {
			t.Error("the program has other data")
		}
	})
}

// databaseCompose has a side container with its own image, data folder, secret variable and secret file.
const databaseCompose = `services:
  web:
    image: test:v1
    ports: ["8000:80"]
    depends_on: [db]
  db:
    image: test:v11
    environment: {POSTGRES_PASSWORD: "${DB_PASSWORD:?}"}
    secrets: [key]
    volumes: ["./rows:/rows"]
secrets:
  key: {file: ./key.txt}
`

// secretFile has a placeholder, which a mounted file keeps.
const secretFile = "sesame77 ${REDHEN_URL}"

func TestRestore_KeepsTheSideContainersOfAComposeProgram(t *testing.T) {
	var database atomic.Pointer[container.Spec]
	program := func(ctx context.Context, spec container.Spec, l net.Listener, dial func(int) (net.Conn, error)) error {
		if spec.Name == "db" {
			database.Store(&spec)
		}
		return hostingtest.Files(ctx, spec, l, dial)
	}
	machines := map[string]*hosting.Machine{}
	for _, name := range []string{"mill", "new"} {
		machines[name] = hostingtest.NewMachine(t, "amd64", program)
	}
	imageOf := func(name string, seed byte) imagetest.Image {
		layer := imagetest.Files(t, map[string]string{name: string(appliancetest.RandomBytes(seed, 100_000))})
		return imagetest.New(t, "amd64", imagetest.Config{Entrypoint: []string{"/" + name}}, layer)
	}
	images := string(imagetest.Archive(t, imageOf("web", 1), imageOf("db", 2)))
	rows := string(appliancetest.RandomBytes(3, 100_000))
	files := string(imagetest.Files(t, map[string]string{"rows/table": rows, "key.txt": secretFile}))
	synctest.Test(t, func(t *testing.T) {
		features := func(b *appliancetest.Box) core.FeatureList {
			return appliance.Features(appliance.Options{Services: services.Options{Machine: machines[b.Name]}})
		}
		w := appliancetest.New(t, features, appliancetest.Config{EnableWebUI: true})
		mill := appliancetest.StartBoxWithCircle(w, "mill", "Mill Lane", "Henhouse", "anna", w.Net.AddMachine())
		anna := mill.LoggedInBrowser("anna")
		asked := anna.PostMultipart("/programs/compose", "service", "notes", "compose", databaseCompose,
			"files=images.tar", images, "files=notes.tar", files)
		preview := asked.Submit("@compose.continue", "service", "notes", "variable-DB_PASSWORD", "hunter22")
		preview.Submit("@program.install.button", "service", "notes", "disk", "64 MB")
		anna.WaitForText("/services/notes/progress", "@hosting.ask|service=notes")
		allowNotes(t, w, mill)()
		dir := backupstest.AddDirectory(t, mill)
		backupstest.MustRun(t, mill)
		appliancetest.DestroyAll(w)

		database.Store(nil)
		restored := backupstest.RestoreOntoNewBox(t, w, "new", dir, backupstest.AsKeeper("anna"))
		allowNotes(t, w, restored)()
		want := circlestate.ComposeProject{Name: "notes", HasDockerRules: true, OmitsBoxVariables: true, IsPortListed: true}
		if got := testkit.Value(servicesOf(restored).ByName("notes")).Program.Compose; got != want {
			t.Errorf("the program has the project %+v, want %+v", got, want)
		}
		w.WaitUntil("the database runs", time.Minute, func() bool { return database.Load() != nil })
		spec := database.Load()
		if !slices.Contains(spec.Env, "POSTGRES_PASSWORD=hunter22") || len(spec.Files) != 1 || spec.Files[0].Content != secretFile {
			t.Errorf("the database has the variables %q and the files %+v", spec.Env, spec.Files)
		}
		if got, err := os.ReadFile(filepath.Join(spec.Volumes["/rows"], "table")); string(got) != rows {
			t.Errorf("the database has %d bytes of other data: %v", len(got), err)
		}
	})
}

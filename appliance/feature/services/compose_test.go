//go:build long

package services_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/services/compose"
	"redhen/appliance/feature/services/image/imagetest"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/serviceapi"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/testtier/testkit"
)

// notesCompose names the two images of [composeImages].
const notesCompose = `services:
  web:
    image: test:v1
    command: [--password, "${DB_PASSWORD:?<b>Choose one.}"]
    environment: ["DB=postgres://notes:${DB_PASSWORD}@db/notes", "GREETING=<i>hello"]
    volumes: ["./notes:/data"]
    ports: ["8000:3000", "222:22"]
    depends_on: [db]
  db:
    image: test:v11
    environment: {POSTGRES_PASSWORD: "${DB_PASSWORD}"}
`

func composeImages(t *testing.T) string {
	return string(imagetest.Archive(t, notesImage(t, "amd64", "web"), notesImage(t, "amd64", "db", "5432/tcp")))
}

// runAtMill allows the service "notes" at Mill Lane, and waits until it runs there.
func (e programEnv) runAtMill() {
	e.anna.WaitForText("/services/notes/progress", "@hosting.ask|service=notes").Submit("@hosting.allow", "password", appliancetest.PasswordFor("anna"))
	e.anna.WaitForText("/services/notes", "@program.state.running|house=Mill Lane")
}

func uploadID(r pagetest.Response) string { return r.Matches(`name="files-id" value="(\w*)"`)[0] }

func TestComposePages_InstallUpdateAndExport(t *testing.T) {
	images := composeImages(t)
	withProgramCircle(t, func(t *testing.T, e programEnv) {
		const path = "/services/notes"
		form := e.anna.Get("/programs").Click("@compose.title")
		form.Submit("@compose.continue", "service", "notes").WantText("@compose.problem.no-file")
		refused := form.Submit("@compose.continue", "service", "notes", "compose", notesCompose+"    privileged: true\n    build: .\n  own: {build: .}\n")
		refused.WantText("compose.yaml, line 12", "@compose.problem.build", "<b>Choose one.").WantHTML("privileged: true")

		data := string(imagetest.Files(t, map[string]string{"notes/diary": "dear"}))
		asked := e.anna.PostMultipart("/programs/compose", "files-id", uploadID(refused), "service", "notes", "compose", notesCompose,
			"files=images.tar", images, "files=notes.tar", data).WantText("@compose.questions").WantNo("@compose.problems")
		e.robin.PostForm("/programs/compose", "files-id", uploadID(asked), "service", "mine").WantText("@compose.error.expired")
		preview := asked.Submit("@compose.continue", "service", "notes", "variable-DB_PASSWORD", "hunter22").WantNo("hunter22")
		preview.WantText("@compose.serves|port=3000", "@compose.folder.filled|path=notes", "--password ••••", "GREETING=<i>hello", "@compose.note.port|port=22|name=web")
		e.anna.Get(path).WantText("@problem.service-unknown.what")
		preview.Submit("@program.install.button", "service", "notes", "audience", "public", "disk", "64 MB")
		e.runAtMill()
		e.visit("GET", "", "").WantHTML("[/notes --password hunter22]", "DB=postgres://notes:hunter22@db/notes")
		e.visit("GET", "diary", "").WantHTML("dear")
		e.visit("PUT", "diary", "dearest").WantStatus(200)
		e.anna.Get(path + "/settings").WantNo("hunter22")
		appliancetest.NewAPIUser(t, e.mill, "anna").Call("GET /v1/services", "").WantNo("hunter22")

		// The update brings neither the images nor the password, and fills only its new folder.
		changed := strings.NewReplacer("hello", "again", `"./notes:/data"`, `"./renamed:/data", "./themes:/themes"`).Replace(notesCompose)
		more := string(imagetest.Files(t, map[string]string{"renamed/diary": "old", "themes/dark": "black"}))
		e.anna.Get(path).Click("@compose.update").WantText("@compose.update.text")
		update := e.anna.PostMultipart(path+"/compose", "compose", changed, "files=more.tar", more).WantNo("hunter22")
		update.WantText("@compose.image.installed", "@compose.folder.kept", "@compose.note.variable-kept|name=DB_PASSWORD").Submit("@program.update.button")
		time.Sleep(time.Minute)
		e.visit("GET", "", "").WantHTML("[/notes --password hunter22]", "GREETING=<i>again")
		files := tarContents(t, e.anna.Get(path+"/data").Body)
		if files["notes/diary"] != "dearest" || files["themes/dark"] != "black" {
			t.Errorf("the data after the update is %q", files)
		}
		alone := e.anna.PostForm(path+"/compose", "compose", "services: {web: {image: 'test:v1', ports: [3000]}}")
		alone.WantText("@compose.problem.folder-lost|path=/data|name=db", "@compose.remove-unused")
		wantExportInstalls(t, e)
	})
}

// wantExportInstalls installs the export of "notes" as another service.
func wantExportInstalls(t *testing.T, e programEnv) {
	user := appliancetest.NewAPIUser(t, e.mill, "anna")
	fields := []string{"service", "copy"}
	tree := user.Call("GET /v1/spaces/notes/tree?path=/program", "")
	for i, name := range tree.Matches(`"name": ?"([^"]+)"`) {
		file := user.Call("GET /v1/spaces/notes/file?path="+tree.Matches(`"path": ?"([^"]+)"`)[i], "").WantStatus(200)
		fields = append(fields, "files="+name, file.Body)
	}
	asked := e.anna.PostMultipart("/programs/compose", fields...).WantNo("@compose.problems", compose.RememberedPrefix)
	answers := []string{"service", "copy"}
	for _, field := range asked.Matches(`name="(variable-\w+)" type="password"`) {
		answers = append(answers, field, "sesame77")
	}
	asked.Submit("@compose.continue", answers...).WantNo("sesame77").WantText("64 MB").Submit("@program.install.button", "service", "copy")
	e.anna.WaitForText("/services/copy/progress", "@hosting.ask|service=copy")
	if files := tarContents(t, e.anna.Get("/services/copy/data").Body); files["notes/diary"] != "dearest" {
		t.Errorf("the copy has the data %q", files)
	}
}

// composeRequest uploads a compose file for the service "notes".
func (e programEnv) composeRequest(t *testing.T, yaml string) serviceapi.ComposeRequest {
	return e.composeUpload(t, "compose.yaml", yaml)
}

// composeUpload is like composeRequest for any file.
func (e programEnv) composeUpload(t *testing.T, name, content string) serviceapi.ComposeRequest {
	in := serviceapi.ComposeUploadRequest{As: "anna", Name: name, Upload: api.Upload{Content: strings.NewReader(content)}}
	upload := appliancetest.AtSocket(t, e.mill, serviceapi.UploadComposeFile, in)
	return serviceapi.ComposeRequest{Service: "notes", As: "anna", ComposeSettings: service.ComposeSettings{UploadID: upload.ID}}
}

func TestCompose_SendsALoginOnlyToItsRegistry(t *testing.T) {
	var hasLeaked, isBroken atomic.Bool
	needsLogin := func(onLogin func() bool) func(http.Handler) http.Handler {
		return func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				_, password, _ := r.BasicAuth()
				if password == "token" && onLogin() {
					next.ServeHTTP(w, r)
					return
				}
				w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
				w.WriteHeader(http.StatusUnauthorized)
			})
		}
	}
	private := imagetest.NewRegistry(t, needsLogin(func() bool { return !isBroken.Load() }))
	other := imagetest.NewRegistry(t, needsLogin(func() bool { hasLeaked.Store(true); return false }))
	web := "services:\n  web:\n    image: " + private.Push(t, "web:1", notesImage(t, "amd64", "web", "80")) + "\n"
	db := "  db:\n    image: " + other.Push(t, "db:1", notesImage(t, "amd64", "db")) + "\n"
	withProgramCircle(t, func(t *testing.T, e programEnv) {
		r := e.composeRequest(t, web+db)
		p := appliancetest.AtSocket(t, e.mill, serviceapi.PreviewCompose, r)
		if len(p.Problems) != 2 || p.Problems[1].Line != 5 || p.LoginRegistry != private.Listener.Addr().String() {
			t.Errorf("the preview without a login is %+v", p)
		}
		r.Registry, r.RegistryLogin, r.RegistryPassword = p.LoginRegistry, "anna", "token"
		if p = appliancetest.AtSocket(t, e.mill, serviceapi.PreviewCompose, r); len(p.Problems) != 1 || hasLeaked.Load() {
			t.Errorf("the preview with a login is %+v, and the other registry got it: %v", p, hasLeaked.Load())
		}

		// A failed installation leaves no service, and can be repeated from the same upload.
		r.UploadID = e.composeRequest(t, web).UploadID
		install := appliancetest.AtSocket(t, e.mill, serviceapi.InstallCompose.Job(), r)
		isBroken.Store(true)
		_, err := install(t.Context(), func(serviceapi.ProgramProgress) {})
		if _, lookupErr := servicesOf(e.mill).ByName("notes"); err == nil || lookupErr == nil {
			t.Fatalf("the installation gives %v, and the service %v", err, lookupErr)
		}
		isBroken.Store(false)
		testkit.Value(appliancetest.AtSocket(t, e.mill, serviceapi.InstallCompose.Job(), r)(t.Context(), func(serviceapi.ProgramProgress) {}))
		if p := testkit.Value(servicesOf(e.mill).ByName("notes")).Program; p.Port != 80 || len(p.DataFolders()) != 1 {
			t.Errorf("the program is %+v", p)
		}
	})
}

func TestCompose_RefusesAndForgetsUploads(t *testing.T) {
	withProgramCircle(t, func(t *testing.T, e programEnv) {
		user := appliancetest.NewAPIUser(t, e.mill, "anna")
		install := func(r serviceapi.ComposeRequest) pagetest.Response {
			return user.Call("POST /v1/services/notes/compose", `{"upload": "`+r.UploadID+`"}`)
		}
		const yaml = "services:\n  web: {image: localhost/web, network_mode: host}\n  db: {build: .}\n"
		first, second, third := e.composeRequest(t, yaml), e.composeRequest(t, yaml), e.composeRequest(t, "services: {web: {image: localhost/web}}")
		install(first).WantHTML("upload-unknown")
		install(second).WantStatus(400).WantHTML("compose-refused", "line 2", "line 3")
		install(third).WantHTML("docker save")
		time.Sleep(31 * time.Minute)
		install(second).WantHTML("upload-unknown")
		e.anna.PostMultipart("/programs/compose", "service", "notes", "compose", strings.Repeat("#", compose.MaxFileBytes+1)).WantText("@compose.problem.too-large")
	})
}

func TestComposePages_InstallOnlyWhatTheyHaveShown(t *testing.T) {
	images := composeImages(t)
	withProgramCircle(t, func(t *testing.T, e programEnv) {
		const yaml = "services: {web: {image: 'test:v1', ports: [3000], environment: ['COLOUR=${COLOUR}']}}"
		project := string(imagetest.Files(t, map[string]string{"compose.yaml": yaml, ".env": "COLOUR=example"}))
		preview := e.anna.PostMultipart("/programs/compose", "service", "notes", "env", "COLOUR=pasted", "files=app.tar", project, "files=images.tar", images)
		preview.WantText("COLOUR=pasted")
		e.anna.PostMultipart("/programs/compose", "files-id", uploadID(preview), "service", "notes", "env", "COLOUR=changed", "do", "install").
			WantText("@compose.ready", "COLOUR=changed")
		e.anna.Get("/services/notes").WantText("@problem.service-unknown.what")
	})
}

func TestCompose_SecondInstallationLeavesTheDataOfTheFirst(t *testing.T) {
	images := composeImages(t)
	withProgramCircle(t, func(t *testing.T, e programEnv) {
		prepare := func(diary string) func() error {
			project := imagetest.Files(t, map[string]string{
				"compose.yaml": "services: {web: {image: 'test:v1', ports: [3000], volumes: ['./notes:/data']}}",
				"images.tar":   images,
				"notes/diary":  diary,
			})
			job := appliancetest.AtSocket(t, e.mill, serviceapi.InstallCompose.Job(), e.composeUpload(t, "app.tar", string(project)))
			return func() error {
				_, err := job(t.Context(), func(serviceapi.ProgramProgress) {})
				return err
			}
		}
		first, second := prepare("first"), prepare("second")
		testkit.Must(t, first())
		err := second()
		if files := tarContents(t, e.anna.Get("/services/notes/data").Body); err == nil || files["notes/diary"] != "first" {
			t.Errorf("the second installation gives %v, and leaves the data %q", err, files)
		}
	})
}

// The archive of a volume has an empty mount point for each volume inside it.
func TestUploadData_LeavesAnInnerFolderThatTheArchiveLacks(t *testing.T) {
	project := imagetest.Files(t, map[string]string{
		"compose.yaml": "services: {web: {image: 'test:v1', ports: [3000], volumes: ['./site:/data', './files:/data/files', './a.db:/data/a.db']}}",
		"images.tar":   composeImages(t),
		"files/photo":  "hen",
		"a.db":         "rows",
	})
	withProgramCircle(t, func(t *testing.T, e programEnv) {
		install := appliancetest.AtSocket(t, e.mill, serviceapi.InstallCompose.Job(), e.composeUpload(t, "app.tar", string(project)))
		testkit.Value(install(t.Context(), func(serviceapi.ProgramProgress) {}))
		upload := func(namesAndContents ...string) map[string]string {
			appliancetest.NewAPIUser(t, e.mill, "anna").Call("PUT /v1/services/notes/data?to=/data", volumeArchive(t, namesAndContents...)).WantStatus(200)
			return tarContents(t, e.anna.Get("/services/notes/data").Body)
		}
		if files := upload("index", "page", "files/", "", "a.db", ""); files["site/index"] != "page" || files["files/photo"] != "hen" || files["a.db/a.db"] != "rows" {
			t.Errorf("with empty mount points, the data is %q", files)
		}
		if files := upload("files/photo", "goose", "a.db", "more"); files["files/photo"] != "goose" || files["a.db/a.db"] != "more" {
			t.Errorf("with files for the inner folders, the data is %q", files)
		}
	})
}

func TestComposePages_NameLostProtectionsAboveTheAudience(t *testing.T) {
	project := imagetest.Files(t, map[string]string{"My Shop/images.tar": composeImages(t), "My Shop/compose.yaml": `services:
  app:
    image: test:v1
    labels: [traefik.http.services.a.loadbalancer.server.port=3000, "traefik.http.routers.a.middlewares=<b>auth"]
    volumes: ["rows:/data"]
    tty: true
  tool:
    image: test:v11
    ports: ["127.0.0.1:8081:8080"]
    tty: true
volumes: {rows: {}}
`})
	withProgramCircle(t, func(t *testing.T, e programEnv) {
		preview := e.anna.PostMultipart("/programs/compose", "service", "notes", "files=shop.tar", string(project))
		preview.WantText("@compose.group.access", "@compose.note.middleware|middleware=<b>auth|name=app", "@compose.serves|port=3000",
			"@compose.group.left-out", "@compose.note.volume|name=myshop_rows|target=app:/data")
		preview.WantInOrder("&lt;b&gt;auth", `name="audience"`, "myshop_rows", "<details>", "compose.yaml, lines 6, 10")
	})
}

func TestCompose_GivesTheBucketOnlyOnRequest(t *testing.T) {
	const yaml = "services: {web: {image: 'test:v1', ports: [3000], environment: ['LOGIN=${REDHEN_CLIENT_ID}', 'OWN=$${AWS_REGION}']}}\n"
	images := composeImages(t)
	withProgramCircle(t, func(t *testing.T, e programEnv) {
		e.anna.PostMultipart("/programs/compose", "service", "notes", "compose", yaml, "files=images.tar", images).
			Submit("@program.install.button", "service", "notes", "audience", "public")
		e.runAtMill()
		e.visit("GET", "", "").WantHTML("[LOGIN=notes OWN=${AWS_REGION}]")

		e.anna.PostForm("/services/notes/compose", "compose", yaml+"x-redhen-variables: true").Submit("@program.update.button")
		time.Sleep(time.Minute)
		e.visit("GET", "", "").WantHTML("AWS_ENDPOINT_URL=http://240.0.0.1:9000", "REDHEN_CLIENT_SECRET=", "LOGIN=notes")
	})
}

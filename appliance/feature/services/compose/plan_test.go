package compose

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/raftnode/fsm/circlestate"
)

func TestPlan_TurnsPasswordsIntoSecrets(t *testing.T) {
	for _, keys := range []string{
		"environment: [MYSQL_ROOT_PASSWORD=hunter22]",
		"environment: [GITEA__database__PASSWD=hunter22]",
		"environment: [PAPERLESS_DBPASS=hunter22, SECRET_KEY_BASE=hunter22]",
		"environment: [APP_KEY=hunter22, ADMIN_TOKEN=hunter22x]",
		"environment: ['URL=redis://:hunter22@cache']",
		"environment: ['DSN=root:hunter22@tcp(db)/app']",
		"environment: ['CONNECTION=Host=db;Password=hunter22;']",
		"environment: [DB_PASSWORD=hunter22, COPY=x-hunter22-y]",
		"environment: ['ODD=${A_PASSWORD}', DB_USER=hunter22], command: 'login ${A_PASSWORD}'",
		"command: [server, --db-password, hunter22]",
		"command: 'sh -c \"migrate postgres://app:hunter22@db && serve\"'",
		"entrypoint: [server, --token=hunter22]",
		"healthcheck: {test: 'mysqladmin ping -uroot -phunter22'}",
		"healthcheck: {test: [CMD, redis-cli, -a, hunter22, ping]}",
		"volumes: ['./app.ini:/app.ini:ro']",
	} {
		files := withService(keys)
		files[".env"] = "A_PASSWORD=${UNSET:-hunter22}"
		if !strings.Contains(keys, "A_PASSWORD") {
			delete(files, ".env")
		}
		files["app.ini"] = "[database]\npassword = hunter22\n"
		p := mustPlan(t, files, Options{}, Choices{}).Program
		shown := strings.ReplaceAll(fmt.Sprintf("%+v", withoutSecrets(p)), "DB_USER Value:hunter22", "")
		if strings.Contains(shown, "hunter22") || !strings.Contains(fmt.Sprintf("%+v", p), "hunter22") {
			t.Errorf("%s\nis stored as %s", keys, shown)
		}
	}
}

func TestPlan_LeavesOtherValuesReadable(t *testing.T) {
	plan := mustPlan(t, withService(`command: 'sh -c "db --password=$$DB_PASSWORD --token ${REDHEN_CLIENT_SECRET}"',
    environment: [DB_PASSWORD=gitea, DB_USER=gitea, PASSWORD_FILE=/run/secrets/a, PASSWORD_LOGIN_TOKEN=false, URL=http://db:80/a]`), Options{}, Choices{})
	app := plan.Program.Containers()[0]
	wantList(t, describeEnv(app), "DB_PASSWORD!gitea", "DB_USER=gitea", "PASSWORD_FILE=/run/secrets/a", "PASSWORD_LOGIN_TOKEN=false", "URL=http://db:80/a")
	wantList(t, app.Args, "sh", "-c", "db --password=$DB_PASSWORD --token ${REDHEN_CLIENT_SECRET}")
}

func TestPlan_ChoosesTheEndpoint(t *testing.T) {
	for _, c := range []struct {
		a, b    string
		choices Choices
		want    string
	}{
		{a: "ports: ['5432:5432']", b: "ports: ['80:3000', '443:3443', '53:53/udp']", want: "b:3000"},
		{a: "expose: [9000]", b: "ports: ['[::]:1:5006/tcp']", want: "b:5006"},
		{a: "expose: [9000]", want: "a:9000"},
		{a: "ports: [9090, 8080]", want: "a:8080"},
		{a: "ports: [9090, 9091]", want: "unclear"},
		{a: "ports: [80]", b: "ports: [8025]", want: "unclear"},
		{want: "unclear"},
		{a: "ports: [80]", b: "ports: [8025]", choices: Choices{Web: "b"}, want: "b:8025"},
		{a: "ports: [80]", b: "ports: [8025]", choices: Choices{Port: 80}, want: "a:80"},
		{a: "ports: [80]", choices: Choices{Web: "b", Port: 7}, want: "b:7"},
	} {
		files := folderOf{"compose.yaml": fmt.Sprintf("services: {a: {image: a, %s}, b: {image: b, %s}}", c.a, c.b)}
		plan := makePlan(files, Options{}, c.choices)
		got := fmt.Sprint(plan.Program.Containers()[0].Name, ":", plan.Program.Port)
		if plan.NeedsEndpoint {
			got = "unclear"
		}
		if got != c.want || plan.IsBlocked() {
			t.Errorf("%+v: got %s, %q", c, got, sentences(plan.Problems))
		}
	}
}

func TestPlan_SharesDataFolders(t *testing.T) {
	plan := mustPlan(t, folderOf{"site/index.html": "", "app.db": "\x00", "compose.yaml": `services:
  web:
    image: web
    ports: [80]
    volumes: ["html:/var/www:z", "${PWD}/site:/site", "./app.db:/app/app.db", "~/.notes/:/notes", 'C:\Users\Anna:/home', /cache]
  cron:
    image: web
    volumes: ["html:/www:ro", "./site/uploads:/uploads", "./html:/other"]
  copy: {image: postgres, volumes_from: [cron]}
volumes: {html: {}}
`}, Options{}, Choices{})
	wantList(t, describeMounts(plan.Program),
		"web:/site=site", "web:/notes=notes", "web:/cache=cache", "web:/var/www=html", "web:/app/app.db=app.db/app.db", "web:/home=C_Users_Anna",
		"cron:/www=html", "cron:/uploads=site/uploads", "cron:/other=html-2",
		"copy:/www=html", "copy:/uploads=site/uploads", "copy:/other=html-2", "copy:/var/lib/postgresql/data=copy_var_lib_postgresql_data")
}

func TestPlan_UpdateNeedsOnlyTheComposeFile(t *testing.T) {
	files := wikiFiles()
	files[".env"] += "TAG=2.1\n"
	installed := mustPlan(t, files, Options{}, Choices{MemoryMiB: 2000}).Program
	plan := mustPlan(t, folderOf{"compose.yaml": wikiCompose, "wiki.env": files["wiki.env"]}, Options{Installed: &installed}, Choices{})
	if diff := cmp.Diff(installed, plan.Program); diff != "" {
		t.Errorf("(-installed +updated):\n%s", diff)
	}

	// The maker's new .env file has no password, and no tag any more.
	files[".env"] = "DB_PASSWORD=\n"
	plan = mustPlan(t, files, Options{Installed: &installed}, Choices{})
	wantList(t, describeEnv(plan.Program.Sides[0]), "POSTGRES_PASSWORD!s3$cret", "POSTGRES_USER=wiki")
	if plan.Program.ImageName != "example/wiki:2" || plan.Folders[0] != (Folder{Name: "wiki", IsKept: true}) {
		t.Errorf("the update has the image %s and the folders %+v", plan.Program.ImageName, plan.Folders)
	}
}

func TestPlan_UpdateLosesNoDataFolderOrSecret(t *testing.T) {
	installed := circlestate.Program{ // as it was installed from a single image
		Image:   testDigest,
		Port:    80,
		Volumes: []string{"/data", "/extra"},
		Env:     []circlestate.Variable{{Name: "LICENCE", Value: "a", IsSecret: true}, {Name: "SMTP", Value: "b", IsSecret: true}},
	}
	update := func(yaml string, choices Choices) Plan {
		return makePlan(folderOf{"compose.yaml": yaml + "\nvolumes: {data: {}, files: {}}"}, Options{Installed: &installed}, choices)
	}
	const web = "services:\n  web: {image: web, ports: [80], volumes: ['files:/data'], environment: [SMTP=c]}\n"
	plan := update(web+"  db: {image: postgres, volumes: ['data:/var/lib/postgresql/data']}", Choices{})
	wantList(t, describeMounts(plan.Program), "web:/data=data", "web:/extra=extra", "db:/var/lib/postgresql/data=data-2")
	wantList(t, describeEnv(plan.Program.Containers()[0]), "LICENCE!a", "SMTP!c")
	wantList(t, places(plan.Notes), ":0 folder-kept", ":0 restarts", "compose.yaml:2 secret-kept", "compose.yaml:2 secret-changes", "compose.yaml:3 volume")

	installed = plan.Program
	plan = update(web+"  db: {image: postgres, volumes: ['./moved:/var/lib/postgresql/data']}", Choices{})
	wantList(t, describeMounts(plan.Program), describeMounts(installed)...)
	plan = update(web+"  renamed: {image: db, volumes: ['data:/var/lib/postgresql']}", Choices{})
	wantList(t, describeMounts(plan.Program), "web:/data=data", "web:/extra=extra", "renamed:/var/lib/postgresql=data-2")
	plan = update(web+"  renamed: {image: postgres}", Choices{})
	wantList(t, describeMounts(plan.Program), "web:/data=data", "web:/extra=extra", "renamed:/var/lib/postgresql/data=data-2")
	wantList(t, places(update(web, Choices{}).Problems), ":0 folder-lost")

	plan = update(web, Choices{RemovesUnused: true})
	wantList(t, describeMounts(plan.Program), "web:/data=data")
	wantList(t, describeEnv(plan.Program.Containers()[0]), "SMTP!c")
	wantList(t, places(plan.Problems))
}

func TestPlan_ChoosesLimits(t *testing.T) {
	for _, c := range []struct {
		keys    string
		choices Choices
		want    int
	}{
		{want: 512},
		{choices: Choices{FreeMemoryMiB: 300}, want: 300},
		{keys: "mem_limit: 1.5g", choices: Choices{FreeMemoryMiB: 300}, want: 1536},
		{keys: "deploy: {resources: {limits: {memory: 100M}}}", want: 100},
		{keys: "mem_limit: 1g", choices: Choices{MemoryMiB: 64}, want: 64},
	} {
		if got := mustPlan(t, withService(c.keys), Options{}, c.choices).Program.MemoryMiB; got != c.want {
			t.Errorf("%+v: got %d MiB", c, got)
		}
	}
}

// wantHidden fails if the circle would store and show a value, or if the program does not get it.
func wantHidden(t *testing.T, p circlestate.Program, value string) {
	t.Helper()
	shown := fmt.Sprintf("%+v", withoutSecrets(p))
	if strings.Contains(shown, value) || !strings.Contains(fmt.Sprintf("%+v", p.Containers()), value) {
		t.Errorf("%s is stored as %s", value, shown)
	}
}

func TestPlan_KeepsASecretVariableSecretWhereverItGoes(t *testing.T) {
	o := Options{Variables: map[string]string{"LICENCE": "hunter22"}, SecretVariables: []string{"LICENCE"}}
	for name, more := range map[string]folderOf{
		"env_file": {"app.env": "CODE=x-${LICENCE}"},
		".env":     {"app.env": "CODE=${INNER}", ".env": "INNER=x-${LICENCE}"},
		"config":   {"compose.override.yaml": "services: {app: {configs: [c]}}\nconfigs: {c: {environment: LICENCE}}"},
		"content":  {"compose.override.yaml": "services: {app: {configs: [c]}}\nconfigs: {c: {content: 'x ${LICENCE}'}}"},
	} {
		t.Run(name, func(t *testing.T) {
			files := withService("env_file: app.env")
			files["app.env"] = ""
			maps.Copy(files, more)
			installed := mustPlan(t, files, o, Choices{}).Program
			wantHidden(t, installed, "hunter22")

			// The update does not say again that the variable is secret.
			files["app.env"] += "\nCOPY=${LICENCE}"
			wantHidden(t, mustPlan(t, files, Options{Installed: &installed}, Choices{}).Program, "hunter22")
		})
	}
}

func TestPlan_UpdateUsesANewPasswordEverywhere(t *testing.T) {
	files := withService("environment: ['DB_PASSWORD=${DB_PASSWORD}', 'DB=${DB}']")
	files[".env"] = "DB_PASSWORD=first\nDB=postgres://app:${DB_PASSWORD}@db"
	installed := mustPlan(t, files, Options{}, Choices{}).Program
	files[".env"] = strings.Replace(files[".env"], "first", "second", 1)
	plan := mustPlan(t, files, Options{Installed: &installed}, Choices{})
	wantList(t, describeEnv(plan.Program.Containers()[0]), "DB!postgres://app:second@db", "DB_PASSWORD!second")
}

// Going back restores the commands of a snapshot, and fills them with the secrets of today.
func TestPlan_UpdateKeepsThePlaceholderOfEachPassword(t *testing.T) {
	installed := mustPlan(t, withService("command: --db-password first"), Options{}, Choices{}).Program
	plan := mustPlan(t, withService("command: --token second --db-password first"), Options{Installed: &installed}, Choices{})
	wantList(t, plan.Program.Args, "--token", "${COMPOSE_SECRET_2}", "--db-password", "${COMPOSE_SECRET_1}")
}

// The command uploads the project's folder again, which still has the data from the day of the move.
func TestPlan_UpdateNeverSilentlyReplacesSavedDataWithTheUpload(t *testing.T) {
	project := func(volumes string) folderOf {
		files := withService("volumes: [" + volumes + "]")
		files["data/db/rows"], files["themes/dark"] = "stale", "new"
		return files
	}
	installed := mustPlan(t, project("'./data/db:/db', './data:/backup'"), Options{}, Choices{}).Program
	plan := mustPlan(t, project("'./data/db:/db'"), Options{Installed: &installed}, Choices{})
	if want := (Folder{Name: "data_db", IsKept: true}); plan.Folders[0] != want {
		t.Errorf("the database gets the folder %+v, want %+v", plan.Folders[0], want)
	}
	plan = mustPlan(t, project("'./data/db:/db', './data:/backup', './themes:/backup/themes'"), Options{Installed: &installed}, Choices{})
	wantList(t, places(plan.Notes), "compose.yaml:3 data-kept", "compose.yaml:3 data-replaced")
}

// A browser cannot upload a folder, so people who move a program in can easily leave its data behind.
func TestPlan_NamesABindMountThatWasNotUploaded(t *testing.T) {
	files := withService("volumes: ['./data:/data']")
	plan := mustPlan(t, files, Options{}, Choices{})
	wantList(t, places(plan.Notes), "compose.yaml:3 not-uploaded")

	update := mustPlan(t, files, Options{Installed: &plan.Program}, Choices{})
	wantList(t, places(update.Notes))
}

func TestPlan_NamesAVariableThatNoFileUses(t *testing.T) {
	o := Options{Variables: map[string]string{"USED": "1", "LITERAL": "hunter22"}}
	plan := mustPlan(t, withService("environment: ['A=${USED}', LITERAL=old]"), o, Choices{})
	if got := sentences(plan.Notes); len(got) != 1 || !strings.Contains(got[0], "LITERAL") || strings.Contains(got[0], "hunter22") {
		t.Errorf("the notes are %q", got)
	}
}

// Radicale's compose file, for example, names its folders this way.
func TestPlan_TreatsABoundVolumeAsABindMount(t *testing.T) {
	withOptions := func(options string) folderOf {
		files := withService("volumes: ['data:/data']")
		files["compose.yaml"] += "volumes:\n  data: {driver: local,\n    driver_opts: {" + options + "}}\n"
		files["saved/calendar"] = "market"
		return files
	}
	plan := mustPlan(t, withOptions("type: none, o: bind, device: ./saved"), Options{}, Choices{})
	if len(plan.Folders) != 1 || plan.Folders[0].Upload != "saved" {
		t.Errorf("the folders are %+v", plan.Folders)
	}
	for options, want := range map[string]string{
		"type: none, o: bind, device: /dev":                 "system-path",
		"type: none, o: 'bind,ro', device: ./saved":         "volume-driver",
		"type: nfs, o: addr=nas.example, device: ':/saved'": "volume-driver",
		"o: bind": "volume-driver",
	} {
		wantList(t, places(makePlan(withOptions(options), Options{}, Choices{}).Problems), "compose.yaml:6 "+want)
	}
}

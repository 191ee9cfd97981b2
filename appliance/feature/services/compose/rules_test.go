package compose

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"redhen/raftnode/fsm/circlestate"
)

// notesOf returns the notes with one of the keys, as their last part and their arguments.
func notesOf(r Report, keys ...string) (list []string) {
	for _, f := range r.Notes {
		key := strings.TrimPrefix(f.Key, "compose.note.")
		if !slices.Contains(keys, key) {
			continue
		}
		for pair := range slices.Chunk(f.Args, 2) {
			key += fmt.Sprint(" ", pair[1])
		}
		list = append(list, key)
	}
	return list
}

// withContainers returns a project with that many containers, of which the first serves HTTP.
func withContainers(count int) folderOf {
	files := withService("")
	for i := 1; i < count; i++ {
		files["compose.yaml"] += fmt.Sprintf("  side%d: {image: side}\n", i)
	}
	return files
}

func TestPlan_KeepsTheRulesUnderWhichAProgramWasInstalled(t *testing.T) {
	files := withService("environment: {A: True, B: 0123456, C: '${COMPOSE_PROJECT_NAME}'}, command: a && b")
	files["compose.yaml"] += "name: bookmarks\n"
	current := mustPlan(t, files, Options{Name: "links"}, Choices{})
	wantList(t, describeEnv(current.Program.Containers()[0]), "A=true", "B=42798", "C=bookmarks")
	wantList(t, notesOf(current.Report, "differs", "number", "shell"), "number B", "shell command")

	former := mustPlan(t, files, Options{Name: "links", FormatLevel: 5}, Choices{})
	if level := former.Program.RequiredLevel(); level > 5 {
		t.Errorf("a circle of level 5 gets a program of level %d", level)
	}
	plan := former
	for range 2 {
		plan = mustPlan(t, files, Options{Name: "links", Installed: &plan.Program}, Choices{})
		wantList(t, describeEnv(plan.Program.Containers()[0]), "A=True", "B=0123456", "C=links")
		wantList(t, plan.Program.Args, "a", "&&", "b")
		wantList(t, notesOf(plan.Report, "differs"), "differs command app", "differs A app", "differs B app", "differs C app")
		if want := (circlestate.ComposeProject{Name: "bookmarks", IsPortListed: true}); plan.Program.Compose != want {
			t.Errorf("the record is %+v, want %+v", plan.Program.Compose, want)
		}
	}
}

func TestPlan_GivesTheBoxsVariablesOnlyOnRequest(t *testing.T) {
	omitting := &circlestate.Program{Image: testDigest, Port: 80, Compose: circlestate.ComposeProject{HasDockerRules: true, OmitsBoxVariables: true}}
	having := &circlestate.Program{Image: testDigest, Port: 80}
	for _, c := range []struct {
		name, top string
		options   Options
		omits     bool
		note      string
	}{
		{name: "new", omits: true, note: "bucket"},
		{name: "new, on request", top: "x-redhen-variables: true"},
		{name: "new, with other choices", top: "x-redhen: {web: app, port: 80}", omits: true, note: "bucket"},
		{name: "level 5", options: Options{FormatLevel: 5}, note: "box-variables-outdated"},
		{name: "level 5, declined", top: "x-redhen-variables: false", options: Options{FormatLevel: 5}, note: "box-variables-outdated"},
		{name: "installed with them", options: Options{Installed: having}, note: "box-variables"},
		{name: "installed with them, declined", top: "x-redhen-variables: false", options: Options{Installed: having}, omits: true, note: "bucket"},
		{name: "installed without them", options: Options{Installed: omitting}, omits: true, note: "bucket"},
		{name: "installed without them, on request", top: "x-redhen-variables: true", options: Options{Installed: omitting}},
	} {
		t.Run(c.name, func(t *testing.T) {
			files := withService(`environment: [AWS_ACCESS_KEY_ID=OWN, 'LOGIN=${REDHEN_ISSUER}', 'STORE=${AWS_ENDPOINT_URL}'],
    volumes: ['./run.sh:/run.sh:ro'], configs: [login]`)
			files["compose.yaml"] += "configs: {login: {content: '${REDHEN_CLIENT_SECRET}'}}\n" + c.top
			files["run.sh"] = "echo ${AWS_REGION} ${REDHEN_URL}"
			plan := mustPlan(t, files, c.options, Choices{})
			p := plan.Program
			if p.Compose.OmitsBoxVariables != c.omits || p.Files[0].IsLiteral != c.omits || p.Files[1].IsLiteral {
				t.Errorf("the program has %+v and the files %+v", p.Compose, p.Files)
			}
			store := map[bool]string{false: "STORE=${AWS_ENDPOINT_URL}", true: "STORE="}[c.omits]
			wantList(t, describeEnv(p.Containers()[0])[1:], "LOGIN=${REDHEN_ISSUER}", store)
			wantList(t, []string{strings.Join(notesOf(plan.Report, "bucket", "box-variables", "box-variables-outdated"), ", ")}, c.note)
		})
	}
}

func TestPlan_NamesTheProjectAsDockerDoes(t *testing.T) {
	installed := mustPlan(t, withService(""), Options{Name: "service", Folder: "first"}, Choices{}).Program
	for _, c := range []struct {
		top, env string
		options  Options
		want     string
		isNoted  bool
	}{
		{want: "service", isNoted: true},
		{options: Options{Folder: "My Shop"}, want: "myshop", isNoted: true},
		{options: Options{Folder: "日本"}, want: "service", isNoted: true},
		{top: "name: stated", options: Options{Folder: "shop"}, want: "stated"},
		{top: "name: stated", env: "COMPOSE_PROJECT_NAME=chosen", want: "chosen"},
		{options: Options{Folder: "second", Installed: &installed}, want: "first"},
	} {
		files := withService("environment: ['A=${COMPOSE_PROJECT_NAME}']")
		files["compose.yaml"] += c.top
		files[".env"] = c.env
		c.options.Name = "service"
		plan := mustPlan(t, files, c.options, Choices{})
		if p := plan.Program; p.Env[0].Value != c.want || p.Compose.Name != c.want || (notesOf(plan.Report, "project-name") != nil) != c.isNoted {
			t.Errorf("%+v: got %+v, %+v, %q", c, p.Env, p.Compose, sentences(plan.Notes))
		}

		delete(files, ".env")
		update := mustPlan(t, files, Options{Name: "service", Installed: &plan.Program}, Choices{})
		wantList(t, describeEnv(update.Program.Containers()[0]), "A="+c.want)
	}
}

func TestPlan_KeepsDockersNamesForContainers(t *testing.T) {
	files := withService("environment: ['A=postgres://shop-db-1/x', B=shop_db_1, C=other-db-1, D=utf-1]")
	files["compose.yaml"] += "  db: {image: db}\nname: shop\n"
	plan := mustPlan(t, files, Options{Name: "service", FormatLevel: 5}, Choices{})
	wantList(t, plan.Program.Sides[0].Aliases, "shop-db-1", "shop_db_1")
	wantList(t, notesOf(plan.Report, "docker-name"), "docker-name other-db-1 db")
}

func TestLoad_AllowsEightContainersFromLevel6(t *testing.T) {
	mustPlan(t, withContainers(8), Options{}, Choices{})
	mustPlan(t, withContainers(4), Options{FormatLevel: 5}, Choices{})
	wantList(t, places(Load(withContainers(5), Options{FormatLevel: 5}).Problems), "compose.yaml:7 too-many-outdated")
}

func TestLoad_UsesTheImageBesideBuild(t *testing.T) {
	plan := mustPlan(t, withService("build: {context: ., args: ['A=${A:?}']}, pull_policy: build"), Options{}, Choices{})
	wantList(t, notesOf(plan.Report, "build"), "build app")
}

func TestLoad_NamesAnOverrideThatIsNotApplied(t *testing.T) {
	for _, c := range []struct{ names, env, want string }{
		{},
		{names: "compose.yaml", want: "override compose.override.yaml"},
		{names: "compose.yaml compose.override.yaml"},
		{names: "other.yaml"},
		{env: "COMPOSE_FILE=compose.yaml"},
		{names: "compose.yaml", env: "COMPOSE_FILE=compose.yaml:other.yaml", want: "override other.yaml"},
	} {
		files := withService("")
		files["compose.override.yaml"] = files["compose.yaml"]
		files["other.yaml"] = files["compose.yaml"]
		files[".env"] = c.env
		project := Load(files, Options{ComposeFiles: strings.Fields(c.names)})
		if got := strings.Join(notesOf(project.Report, "override"), ", "); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestPlan_NamesDataThatIsNotBroughtAlong(t *testing.T) {
	files := withService("volumes: ['a:/a', 'b:/b', 'c:/c', /d, '/srv/e:/e', './conf:/conf:ro', './data:/data', './data/themes:/themes:ro']")
	files["compose.yaml"] += "name: shop\nvolumes: {a: , b: {external: true}, c: {name: own}}\n"
	files["conf/app.ini"] = ""
	files["data/themes/dark"] = ""
	leftOut := strings.Fields("volume external-volume unnamed-volume outside read-only-kept")
	plan := mustPlan(t, files, Options{}, Choices{})
	wantList(t, notesOf(plan.Report, leftOut...),
		"volume shop_a app:/a", "external-volume b app:/b", "volume own app:/c", "unnamed-volume app:/d", "outside /srv/e app:/e")

	update := mustPlan(t, files, Options{Installed: &plan.Program}, Choices{})
	wantList(t, notesOf(update.Report, leftOut...), "read-only-kept conf app:/conf", "read-only-kept data/themes app:/themes")
}

func TestReport_ManyNotesHideNoneOfAnotherGroup(t *testing.T) {
	var r Report
	for line := range 2 * maxFindings {
		r.AddNote(Position{"compose.yaml", line}, "compose.note.no-effect", "key", "tty")
	}
	r.AddNote(Position{}, "compose.note.middleware", "middleware", "auth", "name", "app")
	if len(r.Notes) != maxFindings+1 || notesOf(r, "middleware") == nil {
		t.Errorf("there are %d notes, and the first is %+v", len(r.Notes), r.Notes[0])
	}
}

// Versions of the library that splits commands differ, and an update must not change a command. These
// are the words that Docker Compose 5.5.1 prints for "config".
func TestLoad_SplitsACommandAsDockerDoes(t *testing.T) {
	plan := mustPlan(t, withService(`command: 'grep "a\.b\n" a\ b \t $$(cat a b) #c “d e” 2>&1'`), Options{}, Choices{})
	wantList(t, plan.Program.Args, "grep", "a.b\n", "a b", "\t", "$(cat a b)", "#c", "“d", "e”")
}

func TestPlan_ResetRemovesAServiceWhateverItsValue(t *testing.T) {
	for _, value := range []string{"null", "", "[]", "{}"} {
		plan := mustPlan(t, folderOf{
			"compose.yaml":          "services: {app: {image: app, ports: [80]}, db: {image: db}}",
			"compose.override.yaml": "services:\n  db: !reset " + value,
		}, Options{}, Choices{})
		if got := plan.Program.Containers(); len(got) != 1 {
			t.Errorf("after !reset %s, the containers are %+v, want only app", value, got)
		}
	}
}

func TestPlan_FormerRulesApplyOverridesBeforeIncludes(t *testing.T) {
	installed := &circlestate.Program{Image: testDigest, Port: 80}
	for _, c := range []struct{ override, want, notes string }{
		{"include: !reset []", "app", "differs include db"},
		{"include: !override [cache.yaml]", "app cache", "differs include db"},
		{"services: {db: !reset {}}", "app db", "differs include db"},
		{"services: {own: {image: own}}", "app db own", ""},
	} {
		plan := mustPlan(t, folderOf{
			"compose.yaml":          "include: [db.yaml]\nservices: {app: {image: app, ports: [80]}}",
			"compose.override.yaml": c.override,
			"db.yaml":               "services: {db: {image: db}}",
			"cache.yaml":            "services: {cache: {image: cache}}",
		}, Options{Installed: installed}, Choices{})
		var names []string
		for _, container := range plan.Program.Containers() {
			names = append(names, container.Name)
		}
		got, notes := strings.Join(names, " "), strings.Join(notesOf(plan.Report, "differs"), ", ")
		if got != c.want || notes != c.notes {
			t.Errorf("%+v: got %q with the notes %q", c, got, notes)
		}
	}
}

func TestLoad_NamesLiteralTextThatTheBoxReplaces(t *testing.T) {
	for _, c := range []struct{ keys, top, want string }{
		{keys: "environment: {A: '$${REDHEN_URL}'}", want: "${REDHEN_URL} A"},
		{keys: "environment: {A: '${REDHEN_URL} $${REDHEN_HOST}'}", want: "${REDHEN_HOST} A"},
		{keys: "command: 'echo $${REDHEN_URL}'", want: "${REDHEN_URL} command"},
		{keys: "entrypoint: ['$${REDHEN_URL}']", want: "${REDHEN_URL} entrypoint"},
		{keys: "healthcheck: {test: 'curl $${REDHEN_URL}'}", want: "${REDHEN_URL} healthcheck"},
		{keys: "env_file: app.env", want: "${REDHEN_URL} QUOTED"},
		{keys: "configs: [c]", top: "configs: {c: {content: '${REDHEN_HOST} $${REDHEN_URL}'}}", want: "${REDHEN_URL} /c"},
		{keys: "command: '$${AWS_REGION} ${AWS_ENDPOINT_URL}'", top: "x-redhen-variables: true", want: "${AWS_REGION} command"},
		{keys: "configs: [c]", top: "configs: {c: {content: '$${REDHEN_URL}'}}"},
		{keys: "command: '${REDHEN_URL} $$REDHEN_URL $${REDHEN_OTHER} $${AWS_REGION} ${SITE}'"},
	} {
		files := withService(c.keys)
		files["compose.yaml"] += c.top
		files["app.env"] = "QUOTED='${REDHEN_URL}'\nPLAIN=${REDHEN_URL}"
		files[".env"] = "SITE=${REDHEN_URL}"
		plan := mustPlan(t, files, Options{}, Choices{})
		delete(files, ".env")
		update := mustPlan(t, files, Options{Installed: &plan.Program}, Choices{})
		var want []string
		if c.want != "" {
			want = []string{"placeholder " + c.want + " app"}
		}
		wantList(t, notesOf(plan.Report, "placeholder"), want...)
		wantList(t, notesOf(update.Report, "placeholder"), want...)
	}
}

package compose

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"

	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

func TestPlan_TypicalProject(t *testing.T) {
	plan := mustPlan(t, wikiFiles(), Options{}, Choices{})
	want := []circlestate.Container{{
		ImageName: "example/wiki:2",
		Env: []circlestate.Variable{
			{Name: "DATABASE_URL", Value: "postgres://wiki:s3$cret@db/wiki", IsSecret: true},
			{Name: "GREETING", Value: "Grüße für 5$"},
			{Name: "ROOT_URL", Value: "${REDHEN_URL}"},
			{Name: "THEME", Value: "dark blue"},
		},
		ContainerOptions: circlestate.ContainerOptions{
			Name:      "wiki",
			Aliases:   []string{"wiki_server"},
			User:      "1000:1000",
			Mounts:    []circlestate.Mount{{Folder: "wiki", Target: "/data"}},
			Files:     []circlestate.File{{Target: "/etc/wiki.conf", Content: "title = Hens\n", Mode: 0o444, IsLiteral: true}},
			DependsOn: []circlestate.Dependency{{Container: "db", Condition: circlestate.ConditionHealthy}, {Container: "cache"}},
		},
	}, {
		ImageName: "postgres:17",
		Env:       []circlestate.Variable{{Name: "POSTGRES_PASSWORD", Value: "s3$cret", IsSecret: true}, {Name: "POSTGRES_USER", Value: "wiki"}},
		ContainerOptions: circlestate.ContainerOptions{
			Name:        "db",
			Mounts:      []circlestate.Mount{{Folder: "db_var_lib_postgresql_data", Target: "/var/lib/postgresql/data"}},
			ShmMiB:      128,
			HealthCheck: circlestate.HealthCheck{Test: []string{"CMD-SHELL", "pg_isready -U ${POSTGRES_USER}"}, IntervalMillis: 90_000, Retries: 5},
		},
	}, {
		ImageName:        "redis",
		Args:             []string{"redis-server", "--save", "", "--requirepass", "${COMPOSE_SECRET_1}"},
		ContainerOptions: circlestate.ContainerOptions{Name: "cache", Restart: circlestate.RestartOnFailure},
	}}
	for i := range want {
		want[i].Image = testDigest
	}
	if diff := cmp.Diff(want, plan.Program.Containers()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if p := plan.Program; p.Port != 3000 || p.MemoryMiB != 1024 || p.DiskMiB != 1024 || p.Placeholders[0].Value != "hunter22" {
		t.Errorf("the program is %+v", p)
	}
	if plan.Folders[0].Upload != "wiki" {
		t.Errorf("the folders are %+v", plan.Folders)
	}
	wantList(t, places(plan.Notes), ":0 restarts", "compose.yaml:1 no-effect", "compose.yaml:4 networks", "compose.yaml:19 time-zone",
		"compose.yaml:22 port", "compose.yaml:28 unnamed-volume")
}

func TestLoad_ReportsAllProblemsWithTheirLines(t *testing.T) {
	project := Load(folderOf{"compose.yaml": `services:
  app:
    build: .
    network_mode: host
    privileged: true
    volumes:
      - /var/run/docker.sock:/var/run/docker.sock:ro
      - /dev/dri:/dev/dri
      - undeclared:/data
      - ./nginx.conf:/etc/nginx/nginx.conf
    enviroment: {}
    cap_add: [CHOWN, NET_ADMIN]
    ports: [eighty]
    depends_on: [db, missing]
    env_file: .env
  db:
    devices: [/dev/kvm]
    depends_on: [app]
    deploy: {replicas: 2}
    environment:
      - A = b
    image: a
    image: b
volume: {}
`}, Options{})
	var got []string
	for _, place := range places(project.Problems) {
		got = append(got, strings.TrimPrefix(place, "compose.yaml:"))
	}
	wantList(t, got, "2 cycle", "3 build", "4 network", "5 privileges", "7 socket", "8 system-path", "9 undefined", "10 missing-file",
		"11 unknown-key", "12 privileges", "13 value", "14 undefined", "15 missing-file", "16 cycle", "17 device", "19 copies", "21 pair",
		"23 twice", "24 unknown-key")
}

func TestLoad_AsksForVariables(t *testing.T) {
	files := withService(`environment: {A: "${FIRST:?Say it.}${SECOND?}", B: $OPTIONAL, C: "${HAS:-default}", DB_PASSWORD: null},
    volumes: ["${PLACE}:/data"]`)
	files["compose.yaml"] += "  unused: {image: '${NEVER:?}', profiles: [debug]}\nx-unused: ${NEVER:?}\n"
	var got []string
	project := Load(files, Options{})
	for _, q := range project.Questions {
		got = append(got, fmt.Sprint(q.Variable, " ", q.Line, q.IsRequired, q.IsSecret, " ", q.Reason))
	}
	wantList(t, got, "FIRST 3 true false Say it.", "SECOND 3 true false ", "OPTIONAL 3 false false ", "DB_PASSWORD 3 false true ", "PLACE 4 true false ")
	wantList(t, places(project.Problems))

	answers := map[string]string{"FIRST": "1", "SECOND": "", "PLACE": "./here", "DB_PASSWORD": "pw"}
	plan := mustPlan(t, files, Options{Variables: answers}, Choices{})
	wantList(t, describeEnv(plan.Program.Containers()[0]), "A=1", "B=", "C=default", "DB_PASSWORD!pw")
}

func TestLoad_MergesIncludesExtendsAndOverrides(t *testing.T) {
	plan := mustPlan(t, folderOf{
		"docker-compose.yml": `include: [db/compose.yaml]
services:
  app:
    extends: {file: base/common.yml, service: web}
    environment: [OWN=1, BOTH=own]
    volumes: [./own:/own]
    ports: ["9000"]
    secrets: [key]
    configs: [{source: motd, target: /etc/motd, mode: 0440, uid: "33"}]
secrets: {key: {file: ./key.txt}}
configs: {motd: {content: "Hello $WHO"}}
`,
		"docker-compose.override.yml": "services: {app: {ports: !override ['81'], user: !reset null, volumes: ['./other:/own'], command: [late]}}",
		"base/common.yml": `services:
  root: {image: app, user: nobody, command: [early, word]}
  web: {extends: root, environment: {BOTH: base, BASE: $WHO}, volumes: ["./files:/files"], env_file: web.env}
`,
		"base/web.env":    "FROM_FILE=yes",
		"db/compose.yaml": "services: {db: {image: 'postgres:$V', environment: [WHO], volumes: ['./pg:/var/lib/postgresql/data']}}",
		"db/.env":         "V=17\nWHO=inner",
		".env":            "WHO=outer",
		"key.txt":         "abcdefgh\n",
	}, Options{}, Choices{})
	app, db := plan.Program.Containers()[0], plan.Program.Containers()[1]
	wantList(t, describeEnv(app), "BASE=outer", "BOTH=own", "FROM_FILE=yes", "OWN=1")
	wantList(t, describeEnv(db), "WHO=outer")
	wantList(t, describeMounts(plan.Program), "app:/files=base_files", "app:/own=other", "db:/var/lib/postgresql/data=db_pg")
	wantList(t, []string{app.User, db.ImageName, fmt.Sprint(app.Args, plan.Program.Port)}, "", "postgres:17", "[late] 81")
	want := []circlestate.File{
		{Target: "/run/secrets/key", Content: "abcdefgh\n", IsSecret: true, IsLiteral: true},
		{Target: "/etc/motd", Content: "Hello outer", Mode: 0o440, UID: 33, IsLiteral: true},
	}
	if diff := cmp.Diff(want, app.Files); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestLoad_NeverReadsFromThisMachine(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	t.Setenv("HOME", dir)
	t.Setenv("BOX_VALUE", "from-the-box")
	for _, name := range []string{"file.yml", ".env"} {
		testkit.Must(t, os.WriteFile(name, []byte("services: {from-the-box: {image: from-the-box}}\n"), 0o600))
	}
	const app = "services: {app: {image: app, ports: ['80'], %s}}\n"
	uses := []string{
		fmt.Sprintf(app, "env_file: 'PATH'"),
		fmt.Sprintf(app, "extends: {file: 'PATH', service: from-the-box}"),
		fmt.Sprintf(app, "secrets: [s]") + "secrets: {s: {file: 'PATH'}}",
		fmt.Sprintf(app, "configs: [c]") + "configs: {c: {file: 'PATH'}}",
		fmt.Sprintf(app, "volumes: [{type: bind, source: 'PATH', target: /app.yml, read_only: true}]"),
		"include: ['PATH']",
		"include: [{path: other.yml, env_file: 'PATH'}]",
	}
	paths := map[string]string{
		"file.yml":                                 "missing-file",
		filepath.Join(dir, "file.yml"):             "outside",
		"../" + filepath.Base(dir) + "/file.yml":   "outside",
		`sub\..\..\file.yml`:                       "outside",
		"~/file.yml":                               "outside",
		"https://compose.invalid/file.yml":         "outside",
		"oci://compose.invalid/file.yml":           "outside",
		"git@compose.invalid:project.git/file.yml": "outside",
	}
	for _, use := range uses {
		for path, want := range paths {
			text := strings.Replace(use, "PATH", path, 1)
			got := places(Load(folderOf{"compose.yaml": text, "other.yml": fmt.Sprintf(app, "")}, Options{}).Problems)
			if len(got) != 1 || !strings.HasSuffix(got[0], want) {
				t.Errorf("%s\nhas the problems %q, want %s", text, got, want)
			}
		}
	}

	files := withService("env_file: app.env, environment: [BOX_VALUE, 'A=${BOX_VALUE}', 'B=${BOX_VALUE:-none}', 'C=$HOME'], label_file: file.yml")
	files["app.env"] = "D=${BOX_VALUE}\nHOME\n"
	wantList(t, describeEnv(mustPlan(t, files, Options{}, Choices{}).Program.Containers()[0]), "A=", "B=none", "C=", "D=")
}

func TestLoad_RefusesOversizedInputWithLittleMemory(t *testing.T) {
	aliases, variables, extends := "a0: &a0 [x, x]\n", "V0=xxxxxxxx\n", "services:\n"
	for i := 1; i < 60; i++ {
		aliases += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d]\n", i, i-1)
		variables += fmt.Sprintf("V%d=${V%d}${V%[2]d}\n", i, i-1)
		extends += fmt.Sprintf("  s%d: {extends: {file: compose.yaml, service: s%d}}\n", i, i+1)
	}
	fill := func(unit string) string { return strings.Repeat(unit, MaxFileBytes/len(unit)-20) }
	for name, c := range map[string]struct {
		files folderOf
		want  string
	}{
		"one byte too many": {folderOf{"compose.yaml": strings.Repeat("#", MaxFileBytes+1)}, "too-large"},
		"nine containers":   {withContainers(9), "too-many"},
		"alias bomb":        {folderOf{"compose.yaml": aliases}, "too-complex"},
		"alias in itself":   {folderOf{"compose.yaml": "a: &a {<<: *a, b: *a}"}, "too-complex"},
		"long aliases":      {folderOf{"compose.yaml": "a: &a " + strings.Repeat("x", 900_000) + "\nb: [" + strings.Repeat("*a,", 9000) + "]"}, "too-complex"},
		"nested lists":      {folderOf{"compose.yaml": "a: " + strings.Repeat("[", 5000) + strings.Repeat("]", 5000)}, "too-complex"},
		"unclosed lists":    {folderOf{"compose.yaml": fill("[")}, "too-complex"},
		"many values":       {folderOf{"compose.yaml": "a: [" + fill("a,") + "]"}, "too-complex"},
		"many documents":    {folderOf{"compose.yaml": fill("---\n")}, "too-complex"},
		"nested defaults":   {folderOf{"compose.yaml": "a: x" + fill("${A:-") + "}"}, "too-complex"},
		"variable bomb":     {folderOf{"compose.yaml": wikiCompose, ".env": variables}, "too-complex"},
		"many comments":     {folderOf{"compose.yaml": wikiCompose, ".env": fill("#\n")}, "too-complex"},
		"include of itself": {folderOf{"compose.yaml": "include: [compose.yaml, compose.yaml, compose.yaml, compose.yaml]"}, "too-complex"},
		"chain of extends":  {folderOf{"compose.yaml": extends}, "too-complex"},
		"extends itself":    {folderOf{"compose.yaml": "services: {a: {image: a, extends: a}}"}, "cycle"},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		got := places(Load(c.files, Options{}).Problems)
		runtime.ReadMemStats(&after)
		if !slices.ContainsFunc(got, func(place string) bool { return strings.HasSuffix(place, c.want) }) {
			t.Errorf("%s: the problems are %q, want %s", name, got, c.want)
		}
		if allocated := (after.TotalAlloc - before.TotalAlloc) >> 20; allocated > 64 {
			t.Errorf("%s: allocated %d MiB", name, allocated)
		}
	}
}

func encodeUTF16(text string) string {
	encoded := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(text)) {
		encoded = append(encoded, byte(unit), byte(unit>>8))
	}
	return string(encoded)
}

func TestLoad_ReadsFilesAsPeopleSaveThem(t *testing.T) {
	want := mustPlan(t, wikiFiles(), Options{}, Choices{}).Program
	replace := func(pairs ...string) func(string) string { return strings.NewReplacer(pairs...).Replace }
	for name, c := range map[string]struct {
		change   func(string) string
		onlyYAML bool
	}{
		"BOM":             {change: func(s string) string { return "\ufeff" + s }},
		"CRLF":            {change: replace("\n", "\r\n")},
		"CR":              {change: replace("\n", "\r")},
		"UTF-16":          {change: encodeUTF16},
		"Windows-1252":    {change: replace("ü", "\xfc", "ß", "\xdf")},
		"trailing spaces": {change: replace("\n", "  \n")},
		"indented":        {change: func(s string) string { return "    " + strings.ReplaceAll(s, "\n", "\n    ") }},
		"no last newline": {change: strings.TrimSpace},
		"no-break spaces": {change: replace("  ", "\u00a0\u00a0", ": ", ":\u00a0"), onlyYAML: true},
		"Markdown":        {change: func(s string) string { return "```yaml\n" + s + "```\n" }, onlyYAML: true},
		"document marks":  {change: func(s string) string { return "---\n" + s + "...\n" }, onlyYAML: true},
	} {
		t.Run(name, func(t *testing.T) {
			files := wikiFiles()
			files["compose.yaml"] = c.change(wikiCompose)
			if !c.onlyYAML {
				files[".env"], files["wiki.env"] = c.change(files[".env"]), c.change(files["wiki.env"])
			}
			if diff := cmp.Diff(want, mustPlan(t, files, Options{}, Choices{}).Program); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestLoad_NamesTheCauseWithoutQuotingValues(t *testing.T) {
	const app = "services:\n  app:\n    image: app\n"
	for _, c := range []struct{ yaml, env, want string }{
		{yaml: app + "\tuser: hunter22\n", want: "compose.yaml:4 tab"},
		{yaml: app + "    user: “hunter22”\n", want: "compose.yaml:4 quotes"},
		{yaml: app + "    user: *hunter22\n", want: "compose.yaml:4 anchor"},
		{yaml: app + "    command: ${hunter22\n", want: "compose.yaml:4 dollar"},
		{yaml: app + "    command: a 'hunter22\n", want: "compose.yaml:4 open-quote"},
		{yaml: app + "     user: hunter22\n", want: "compose.yaml:4 syntax"},
		{yaml: app + "    PASSWORD=hunter22: x\n", want: "compose.yaml:4 unknown-key"},
		{yaml: app + "    environment:\n      - PASSWORD: hunter22\n", want: "compose.yaml:5 pair"},
		{yaml: app + "    environment:\n      PASSWORD=hunter22\n", want: "compose.yaml:4 not-mapping"},
		{yaml: "docker run -e PASSWORD=hunter22 app", want: "compose.yaml:1 not-compose"},
		{yaml: "services:\n  app:\n    build:\n", want: "compose.yaml:2 no-image"},
		{yaml: "# hunter22\n", want: "compose.yaml:0 no-services"},
		{yaml: app, env: "A=1\nPASSWORD='hunter22", want: ".env:3 env-line"},
		{yaml: app, env: "A=1\nPASSWORD!hunter22", want: ".env:2 env-line"},
	} {
		problems := Load(folderOf{"compose.yaml": c.yaml, ".env": c.env}, Options{}).Problems
		if got := places(problems); len(got) == 0 || got[0] != c.want || strings.Contains(fmt.Sprint(sentences(problems)), "hunter22") {
			t.Errorf("%q and %q have the problems %q, want %s", c.yaml, c.env, sentences(problems), c.want)
		}
	}
}

// readSchemaKeys returns the keys of the definitions in the Compose specification's JSON schema.
func readSchemaKeys(t *testing.T) map[string][]string {
	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/compose-spec/compose-go/v2").Output()
	testkit.Must(t, err)
	text, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(dir)), "schema", "compose-spec.json"))
	testkit.Must(t, err)
	var schema map[string]any
	testkit.Must(t, json.Unmarshal(text, &schema))
	found := map[string][]string{}
	var visit func(path string, value any)
	visit = func(path string, value any) {
		object, _ := value.(map[string]any)
		properties, _ := object["properties"].(map[string]any)
		for key, child := range properties {
			found[path] = append(found[path], key)
			visit(path+"."+key, child)
		}
		alternatives, _ := object["oneOf"].([]any)
		patterns, _ := object["patternProperties"].(map[string]any)
		for _, child := range patterns {
			alternatives = append(alternatives, child)
		}
		if items := object["items"]; items != nil {
			alternatives = append(alternatives, items)
		}
		for _, child := range alternatives {
			visit(path, child)
		}
	}
	visit("top", schema)
	for name, definition := range schema["$defs"].(map[string]any) {
		visit(name, definition)
	}
	return found
}

// TestLoad_IgnoresNoKeyOfTheSpecification puts each key in the place of @, and expects that the key is
// known and that it changes the result.
func TestLoad_IgnoresNoKeyOfTheSpecification(t *testing.T) {
	service := func(keys string) string {
		return "services: {db: {image: db}, app: {extends: db, " + keys + "}}\nsecrets: {s: {environment: REDHEN_URL}}\nvolumes: {v: {}}"
	}
	const base = "services: {app: {image: app, ports: ['80']}}\n"
	const used = "services: {app: {image: app, ports: ['80'], KINDs: [x]}}\nKINDs: {x: {@}}"
	schema := readSchemaKeys(t)
	for definition, text := range map[string]string{
		"top":                               base + "@",
		"container_spec":                    service("@"),
		"workload_spec":                     service("@"),
		"service":                           "services: {app: {image: app, @}}",
		"container_spec.networks":           service("networks: {default: {@}}"),
		"container_spec.volumes":            service("volumes: [{<<: {type: volume, target: /v}, @}]"),
		"container_spec.volumes.volume":     service("volumes: [{type: volume, source: v, target: /v, volume: {@}}]"),
		"container_spec.volumes.tmpfs":      service("volumes: [{type: tmpfs, target: /v, tmpfs: {@}}]"),
		"workload_spec.depends_on":          service("depends_on: {db: {@}}"),
		"workload_spec.ports":               service("ports: [{<<: {target: 80}, @}]"),
		"healthcheck":                       service("healthcheck: {@}"),
		"deployment":                        service("deploy: {@}"),
		"deployment.resources":              service("deploy: {resources: {@}}"),
		"deployment.resources.limits":       service("deploy: {resources: {limits: {@}}}"),
		"deployment.resources.reservations": service("deploy: {resources: {reservations: {@}}}"),
		"deployment.restart_policy":         service("deploy: {restart_policy: {@}}"),
		"env_file":                          service("env_file: [{<<: {path: other.env}, @}]"),
		"service_config_or_secret":          service("secrets: [{<<: {source: s}, @}]"),
		"include":                           "include: [{<<: {path: other.yml}, @}]",
		"network":                           base + "networks: {x: {@}}",
		"volume":                            base + "volumes: {x: {@}}",
		"secret":                            strings.ReplaceAll(used, "KIND", "secret"),
		"config":                            strings.ReplaceAll(used, "KIND", "config"),
	} {
		planWith := func(field string) Plan {
			return makePlan(folderOf{
				"compose.yaml": strings.Replace(text, "@", field, 1),
				"other.env":    "",
				"other.yml":    "services: {app: {image: app, volumes: ['./a:/a']}}",
			}, Options{}, Choices{})
		}
		hasUnknownKey := func(p Plan) bool { return strings.Contains(fmt.Sprint(places(p.Problems)), "unknown-key") }
		if len(schema[definition]) == 0 || !hasUnknownKey(planWith("misspelled: sample")) {
			t.Errorf("%s has no keys, or accepts an unknown one", definition)
		}
		without := planWith("x-nothing: sample")
		for _, key := range schema[definition] {
			if with := planWith(key + ": sample"); hasUnknownKey(with) || reflect.DeepEqual(with, without) {
				t.Errorf("%s.%s is unknown or ignored: %q", definition, key, sentences(with.Problems))
			}
		}
	}
}

func FuzzLoad(f *testing.F) {
	f.Add(wikiCompose, "DB_PASSWORD='s3$cret'\nTAG=${V:-3}")
	f.Add("include: [{path: [compose.yaml], env_file: .env}]\nservices: {a: {extends: {service: b}}, b: !reset null}", "COMPOSE_PROFILES=*")
	f.Add("services: {a: {image: a, ports: [{target: 80}], secrets: [s], tmpfs: '/t:size=1m', volumes_from: [b], links: ['b:c']},\n"+
		"  b: {image: b, volumes: ['.:/a', './wiki/x.db:/x.db', {type: tmpfs, target: /t}], entrypoint: '', command: 'x --password=${P}'}}\n"+
		"secrets: {s: {file: .env}}", "P=\"a b\"")
	f.Add("name: ${P}\nx-redhen-variables: true\nservices: {a: {image: a, command: 'a b-a-1 | c', environment: {A: 010}, label_file: .env,\n"+
		"  labels: [traefik.port=80, 'traefik.http.routers.a.middlewares=a,b']}}", "P=b")
	f.Fuzz(func(t *testing.T, yaml, env string) {
		files := wikiFiles()
		files["compose.yaml"], files[".env"] = yaml, env
		plan := makePlan(files, Options{}, Choices{})
		if plan.IsBlocked() || plan.NeedsEndpoint || withoutSecrets(plan.Program).Check() != nil {
			return
		}
		again := makePlan(files, Options{Installed: &plan.Program}, Choices{})
		if diff := cmp.Diff(plan.Program.Containers(), again.Program.Containers()); diff != "" {
			t.Errorf("an update from the same files changes the program:\n%s", diff)
		}
	})
}

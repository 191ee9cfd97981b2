package compose

import (
	"fmt"
	"io/fs"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/i18n"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

// folderOf is an upload with the contents of files by their names.
type folderOf map[string]string

func (f folderOf) Stat(name string) (FileInfo, bool) {
	if content, ok := f[name]; ok {
		return FileInfo{Mode: 0o644, Size: int64(len(content))}, true
	}
	for other := range f {
		if strings.HasPrefix(other, name+"/") || name == "." {
			return FileInfo{Mode: fs.ModeDir}, true
		}
	}
	return FileInfo{}, false
}

func (f folderOf) ReadFile(name string) ([]byte, error) { return []byte(f[name]), nil }

// withService returns a compose file whose service "app" also has the given keys, in flow style.
func withService(keys string) folderOf {
	return folderOf{"compose.yaml": "services:\n  app: {image: app, ports: ['80'],\n    " + keys + "}\n"}
}

var testDigest = "sha256:" + strings.Repeat("ab", 32)

// makePlan loads and plans a project. An image that is called "postgres" declares a port and a
// volume, and one with a tag such as "port80" declares that port.
func makePlan(files Files, o Options, choices Choices) Plan {
	project := Load(files, o)
	if project.IsBlocked() {
		return Plan{Report: project.Report}
	}
	images := map[string]Image{}
	for _, use := range project.Images() {
		image := Image{Digest: testDigest, Architectures: []string{"amd64", "arm64"}, HasCommand: true}
		if strings.HasPrefix(use.Name, "postgres") {
			image.Ports = []int{5432}
			image.Volumes = []string{"/var/lib/postgresql/data"}
		}
		if _, tag, ok := strings.Cut(use.Name, ":port"); ok {
			image.Ports = []int{testkit.Value(strconv.Atoi(tag))}
		}
		images[use.Container] = image
	}
	return project.Plan(images, choices)
}

// mustPlan returns the plan of a project that can be installed.
func mustPlan(t *testing.T, files Files, o Options, choices Choices) Plan {
	t.Helper()
	plan := makePlan(files, o, choices)
	if plan.IsBlocked() || plan.NeedsEndpoint {
		t.Fatalf("cannot install: %q %+v, needs endpoint: %v", sentences(plan.Problems), plan.Questions, plan.NeedsEndpoint)
	}
	if err := withoutSecrets(plan.Program).Check(); err != nil {
		t.Fatal(err)
	}
	return plan
}

// withoutSecrets returns a program as the circle stores and shows it.
func withoutSecrets(p circlestate.Program) *circlestate.Program {
	p = p.Clone()
	clearVariables := func(list []circlestate.Variable) {
		for i, v := range list {
			if v.IsSecret {
				list[i].Value = ""
			}
		}
	}
	clearVariables(p.Placeholders)
	containers := p.Containers()
	for _, c := range containers {
		clearVariables(c.Env)
		for i, f := range c.Files {
			if f.IsSecret {
				c.Files[i].Content = ""
			}
		}
	}
	p.SetContainers(containers)
	return &p
}

// places returns "FILE:LINE KEY" for each finding, with the last part of the key.
func places(findings []Finding) (list []string) {
	for _, f := range findings {
		list = append(list, fmt.Sprintf("%s:%d %s", f.File, f.Line, f.Key[strings.LastIndexByte(f.Key, '.')+1:]))
	}
	return list
}

func sentences(findings []Finding) (list []string) {
	for _, f := range findings {
		list = append(list, fmt.Sprintf("%s:%d %s", f.File, f.Line, i18n.English().Translate(f.Key, f.Args...)))
	}
	return list
}

// describeEnv returns NAME=VALUE for each variable, and NAME!VALUE for a secret.
func describeEnv(c circlestate.Container) (list []string) {
	for _, v := range c.Env {
		list = append(list, v.Name+map[bool]string{false: "=", true: "!"}[v.IsSecret]+v.Value)
	}
	return list
}

// describeMounts returns CONTAINER:TARGET=FOLDER[/SUBPATH] for each mount.
func describeMounts(p circlestate.Program) (list []string) {
	for _, c := range p.Containers() {
		for _, m := range c.Mounts {
			list = append(list, c.Name+":"+m.Target+"="+strings.TrimSuffix(m.Folder+"/"+m.Subpath, "/"))
		}
	}
	return list
}

func wantList(t *testing.T, got []string, want ...string) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// wikiCompose has the form in which the makers of programs publish their files.
const wikiCompose = `version: "3.8"
x-common: &common
  restart: unless-stopped
  networks: [inside]
services:
  wiki:
    <<: *common
    image: example/wiki:${TAG:-2}
    container_name: wiki_server
    user: "1000:1000"
    env_file: wiki.env
    environment:
      - DATABASE_URL=postgres://wiki:${DB_PASSWORD:?Choose one.}@db/wiki
      - ROOT_URL=${REDHEN_URL}
      - GREETING=Grüße für 5$$
    volumes:
      - ./wiki:/data
      - ./wiki.conf:/etc/wiki.conf:ro
      - /etc/localtime:/etc/localtime:ro
    ports:
      - "127.0.0.1:8000:3000"
      - 222:22
    depends_on:
      db:
        condition: service_healthy
      cache:
        condition: service_started
  db:
    <<: *common
    image: postgres:17
    environment:
      POSTGRES_USER: wiki
      POSTGRES_PASSWORD: ${DB_PASSWORD}
    shm_size: 128mb
    healthcheck:
      test: ["CMD-SHELL", "pg_isready -U $${POSTGRES_USER}"]
      interval: 1m30s
      retries: 5
  cache:
    image: redis
    command: redis-server --save "" --requirepass hunter22
networks:
  inside:
`

func wikiFiles() folderOf {
	return folderOf{
		"compose.yaml":   wikiCompose,
		".env":           "# chosen by Anna\nDB_PASSWORD='s3$cret'\n",
		"wiki.env":       "export THEME=\"dark ${MODE:-blue}\"\nGREETING=overridden\n",
		"wiki.conf":      "title = Hens\n",
		"wiki/pages/one": "text",
	}
}

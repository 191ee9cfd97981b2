package composeexport

import (
	"io/fs"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/services/compose"
	"redhen/raftnode/fsm/circlestate"
)

// upload has the contents of files by their names.
type upload map[string]string

func (u upload) Stat(name string) (compose.FileInfo, bool) {
	content, exists := u[name]
	return compose.FileInfo{Mode: fs.FileMode(0o644), Size: int64(len(content))}, exists
}

func (u upload) ReadFile(name string) ([]byte, error) { return []byte(u[name]), nil }

func install(t *testing.T, files upload, o compose.Options) circlestate.Program {
	t.Helper()
	project := compose.Load(files, o)
	if project.IsBlocked() {
		t.Fatalf("%+v\n%s", project.Report, files["compose.yaml"])
	}
	image := compose.Image{Digest: "sha256:" + strings.Repeat("a", 64), Architectures: []string{"amd64"}, HasCommand: true}
	return project.Plan(map[string]compose.Image{"web": image, "db": image}, compose.Choices{}).Program
}

func TestFiles_InstallWithTheSameValuesAndVariables(t *testing.T) {
	files := upload{"run.sh": "echo ${AWS_REGION} ${REDHEN_URL} $$", "compose.yaml": `name: shop
services:
  web:
    image: web
    ports: [80]
    environment: {A: True, B: 0123456, C: 2024-01-31, DB: shop_db_1, URL: "${REDHEN_URL}", OWN: "$${AWS_REGION}"}
    volumes: ["./run.sh:/run.sh:ro"]
  db: {image: db}
`}
	for _, level := range []uint64{5, 6} {
		original := install(t, files, compose.Options{Name: "store", FormatLevel: level})
		exported, _ := Files("store", original)
		again := install(t, upload{"compose.yaml": string(exported)}, compose.Options{Name: "copy"})
		if again.Compose.OmitsBoxVariables != (level == 6) || (level == 6 && again.Compose != original.Compose) {
			t.Errorf("level %d: the project is %+v, and was %+v", level, again.Compose, original.Compose)
		}
		var env []circlestate.Variable
		for _, v := range again.Env {
			if level == 6 || !strings.HasPrefix(v.Name, "REDHEN_") {
				env = append(env, v)
			}
		}
		got, want := []any{env, again.Files, again.Sides[0].Aliases}, []any{original.Env, original.Files, []string{"shop_db_1"}}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("level %d (-original +copy):\n%s", level, diff)
		}
	}
}

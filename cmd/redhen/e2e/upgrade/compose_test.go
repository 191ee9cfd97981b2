//go:build e2e

package upgrade

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/feature/services/image/imagetest"
	"redhen/board/container/containertest"
	"redhen/cmd/redhen/boxproc"
	"redhen/images/layout"
	"redhen/provision/testtier"
)

// linksCompose has values that the previous release read differently from Docker Compose.
const linksCompose = `name: bookmarks
services:
  web:
    image: test:v1
    ports: [8080]
    environment:
      IS_CLOSED: True
      DB_PASSWORD: 0123456
      DB_NAME: ${COMPOSE_PROJECT_NAME}
      STORE: ${AWS_ENDPOINT_URL}
    command: serve && more
    volumes: [/data, "./backup.sh:/backup.sh:ro"]
`

// buildProbeImage returns the path of an archive whose image runs the program "notes" of package hosted,
// and also has the probe of package container.
func buildProbeImage(t *testing.T) string {
	return buildOnce("probe.tar", func(path string) {
		dir := t.TempDir()
		runCommand(t, "", "env", "CGO_ENABLED=0", "go", "build", "-ldflags=-s", "-o", dir,
			"../hosted/testdata/notes", "../../../../board/container/testdata/probe")
		image := imagetest.New(t, runtime.GOARCH, imagetest.Config{Entrypoint: []string{"/notes"}}, imagetest.Dir(t, dir))
		must(t, os.WriteFile(path, imagetest.Archive(t, image), 0o600))
	})
}

// service runs a subcommand of "redhen service" as the keeper of box 0, with that box's release. For
// exec, it returns the command's output.
func (c *testCircle) service(verb, name string, args ...string) (string, error) {
	b := c.boxes[0]
	line := []string{"service", verb, name}
	if verb != "allow" {
		line = append(line, "--as", keeperLogin(0))
	}
	out, err := boxproc.RunCommand(c.t.Context(), b.BinaryPath, b.StateDir, "", append(line, args...)...)
	if err != nil || verb != "exec" {
		return string(out), err
	}
	var result struct{ Text string }
	err = json.Unmarshal(out, &result)
	return result.Text, err
}

// installProgram installs a program, and lets box 0 run it.
func (c *testCircle) installProgram(name string, args ...string) {
	c.t.Helper()
	_, err := c.service("install", name, append(args, "--memory", "128M", "--disk", "32M")...)
	must(c.t, err)
	_, err = c.service("allow", name)
	must(c.t, err)
}

// runKey matches the key for the bucket, which is new in each run.
var runKey = regexp.MustCompile(`(AWS_ACCESS_KEY_ID|AWS_SECRET_ACCESS_KEY)=[^\x00]+`)

// inspectProgram waits until the main container runs with a text in its environment. It returns the
// variables and the arguments of its process 1, and its script.
func (c *testCircle) inspectProgram(name, text string) (lines []string) {
	c.t.Helper()
	c.retryUntilOK(func() error {
		out, err := c.service("exec", name, "--", "/probe", "read /proc/1/environ", "read /proc/1/cmdline", "read /backup.sh")
		if err != nil || !strings.Contains(out, text) || !strings.Contains(out, "ok /notes") {
			return fmt.Errorf("%s answers %q, %v", name, out, err)
		}
		environment, rest, _ := strings.Cut(strings.TrimPrefix(runKey.ReplaceAllString(out, "$1=KEY"), "ok "), "\n")
		lines = strings.Split(environment+strings.ReplaceAll(rest, "\x00", " "), "\x00")
		return nil
	})
	return slices.Sorted(slices.Values(lines))
}

func TestPreviousRelease_ProgramsKeepTheirEnvironment(t *testing.T) {
	testtier.RequireTool(t, "crun")
	old, current, image := buildAtCommit(t, previousReleaseCommit, "redhen"), buildCurrent(t, ""), buildProbeImage(t)
	t.Setenv(parentCacheEnvVar, buildCache.dir)
	if !containertest.Enter(t) {
		return
	}
	project := func(yaml string) string {
		dir := filepath.Join(t.TempDir(), "project")
		must(t, os.CopyFS(dir, fstest.MapFS{"compose.yaml": {Data: []byte(yaml)}, "backup.sh": {Data: []byte("${AWS_REGION} ${REDHEN_PORT}")}}))
		return dir
	}
	flags := []string{"--demo-issuer", "http://127.0.0.1", "--container-runtime", containertest.ProgramDir(t)}
	c := createCircle(t, old, 1)
	c.restartBox(0, old, flags...)
	c.waitForLevel(previousReleaseLevel, c.boxes...)
	c.installProgram("links", "--compose", project(linksCompose), "--images", image)
	c.installProgram("single", "--archive", image, "--port", "8080", "--volume", "/data")
	before := map[string][]string{"links": c.inspectProgram("links", ""), "single": c.inspectProgram("single", "")}
	c.checkContains(strings.Join(before["links"], "\n"), "IS_CLOSED=True", "DB_PASSWORD=0123456", "DB_NAME=links",
		"STORE=http://240.0.0.1:9000", "AWS_ACCESS_KEY_ID=KEY", "serve && more", "us-east-1 8080")
	checkUnchanged := func(when, added string) {
		for name, want := range before {
			got := slices.DeleteFunc(c.inspectProgram(name, added), func(line string) bool { return line == added })
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s %s (-before +now):\n%s", name, when, diff)
			}
		}
	}

	c.restartBox(0, current, flags...)
	c.waitForLevel(layout.FormatLevel, c.boxes...)
	checkUnchanged("after the box's update", "")
	for _, step := range []string{"1", "2"} {
		changed := strings.Replace(linksCompose, "environment:", "environment:\n      STEP: "+step, 1)
		_, err := c.service("update", "links", "--compose", project(changed))
		must(t, err)
		_, err = c.service("update", "single", "--env", "STEP="+step)
		must(t, err)
		checkUnchanged("after its update", "STEP="+step)
	}

	// A new program from the same file gets Docker's values and names, and can have eight containers.
	eight := linksCompose
	for i := range 7 {
		eight += fmt.Sprintf("  db%d: {image: 'test:v1', entrypoint: [/probe, 'listen :5432 db%[1]d', sleep]}\n", i)
	}
	c.installProgram("fresh", "--compose", project(eight), "--images", image)
	got := strings.Join(c.inspectProgram("fresh", ""), "\n")
	c.checkContains(got, "IS_CLOSED=true", "DB_PASSWORD=42798", "DB_NAME=bookmarks", "${AWS_REGION} ${REDHEN_PORT}")
	if regexp.MustCompile(`(?m)^(AWS|REDHEN)_|&&|240\.0\.0\.1`).MatchString(got) {
		t.Errorf("the new program has\n%s", got)
	}
	out, err := c.service("exec", "fresh", "--", "/probe", "write /etc/hosts", "write /etc/resolv.conf",
		"append /etc/resolv.conf nameserver 127.0.0.11", "dial tcp bookmarks-db0-1:5432", "dial tcp bookmarks_db6_1:5432")
	must(t, err)
	c.checkContains(out, "ok db0\nok db6")
}

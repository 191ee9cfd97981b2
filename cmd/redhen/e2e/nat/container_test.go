//go:build night

package nat

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/health/status"
	"redhen/cmd/redhen/boxproc"
	"redhen/images/build"
	"redhen/provision/ident"
	"redhen/provision/testtier/testkit"
)

// podman runs Podman in a network namespace, with storage of its own.
type podman struct {
	t              *testing.T
	dir, namespace string
}

func newPodman(t *testing.T, namespace string) podman {
	dir, err := os.MkdirTemp("", "pod") // the path of the box's socket must be short
	testkit.Must(t, err)
	p := podman{t, dir, namespace}
	t.Cleanup(func() {
		if log, _ := p.try("logs", "--tail", "20", "redhen"); t.Failed() {
			t.Log(log)
		}
		p.run("rm", "--all", "--force", "--time", "0")
		testkit.Must(t, os.RemoveAll(dir))
	})
	return p
}

func (p podman) try(args ...string) (string, error) {
	cmd := exec.Command("nsenter", "--net=/run/netns/"+p.namespace, "podman", "--root", p.dir+"/s", "--runroot", p.dir+"/r",
		"--tmpdir", p.dir+"/t", "--storage-driver", "vfs", "--events-backend", "none", "--runtime", "runc") // crun refuses hybrid cgroups
	cmd.Args, cmd.Dir = append(cmd.Args, args...), p.dir
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (p podman) run(args ...string) string {
	p.t.Helper()
	out, err := p.try(args...)
	if err != nil {
		p.t.Fatalf("podman %s: %v\n%s", args, err, out)
	}
	return out
}

// folder returns the folder that the compose file mounts for a new box.
func (p podman) folder() string { return filepath.Join(p.dir, "data") }

// composeMounts returns the arguments for the mounts and the environment of the compose file.
func (p podman) composeMounts() []string {
	return []string{
		"--volume", p.folder() + ":/data", "--volume", "redhen:/volume",
		"--env", "REDHEN_STATE=/volume", "--env", "REDHEN_NEW_STATE=/data",
	}
}

// loadImage builds and loads the container image, and creates the folder as the manual says.
func (p podman) loadImage() {
	p.t.Helper()
	image := build.ContainerPath(p.dir, runtime.GOARCH)
	testkit.Must(p.t, build.Container{ProgramPath: os.Getenv(boxproc.ProgramEnvVar), Arch: runtime.GOARCH, CreatedAt: time.Unix(1e9, 0)}.Write(image))
	p.run("load", "--input", image)
	testkit.Must(p.t, os.Mkdir(p.folder(), 0o700))
	testkit.Must(p.t, os.Chown(p.folder(), 65532, 65532))
}

// startBox starts the container on a bridge, with the restrictions of the compose file, and waits
// until it is healthy. The result expects the box to be in the folder.
func (p podman) startBox(mounts ...string) *boxproc.Box {
	p.t.Helper()
	args := append([]string{"run"}, mounts...)
	args = append(args, "--detach", "--name", "redhen", "--pull", "never", "--read-only", "--cap-drop", "ALL",
		"--ulimit", "nofile=4096:4096", "--ulimit", "nproc=4096:4096", // Podman's defaults may exceed the machine's limits
		"--publish", "8080:8080", "--publish", "4717:4717", "--publish", "4717:4717/udp",
		"--health-cmd", `["redhen", "healthcheck"]`, "--health-interval", "disable", "localhost/redhen:latest")
	p.run(args...)
	testkit.WaitUntil(p.t, "the container is healthy", waitTimeout, time.Second, func() bool {
		_, err := p.try("healthcheck", "run", "redhen")
		return err == nil
	})
	return &boxproc.Box{Config: boxproc.Config{NetNamespace: p.namespace, HTTPAddr: "192.168.1.2:8080"}, Client: api.NewClient(p.folder())}
}

// TestContainer_SurvivesRecreationAndFire runs the container image behind a home router. The box
// joins a circle, keeps its identity and files when the container is recreated, and serves the files
// after the other house has burned.
func TestContainer_SurvivesRecreationAndFire(t *testing.T) {
	lab := newTestLab(t)
	publicHost, err := lab.AddPublicHost()
	testkit.Must(t, err)
	home, err := lab.AddHome(false)
	testkit.Must(t, err)
	p, other := newPodman(t, home.BoxNamespace), startBox(t, publicHost)
	p.loadImage()

	nas := p.startBox(p.composeMounts()...)
	if users := p.run("top", "redhen", "huser"); strings.Contains(users, "root") {
		t.Errorf("the container runs as root:\n%s", users)
	}
	for _, namespace := range []string{home.BoxNamespace, home.RouterNamespace} {
		page, err := exec.Command("ip", "netns", "exec", namespace, "curl", "--silent", "--fail", "--noproxy", "*", nas.URL()+"/claim").Output()
		if err != nil || !strings.Contains(string(page), `name="code"`) {
			t.Errorf("a visitor from %s needs no setup code: %v\n%s", namespace, err, page)
		}
	}

	appPassword, file := createCircle(t, other, nas), filepath.Join(t.TempDir(), "recipe.txt")
	testkit.Must(t, os.WriteFile(file, []byte("three eggs"), 0o644))
	if out, err := rcloneCommand(t, other, appPassword, "copy", file, ":webdav:").CombinedOutput(); err != nil {
		t.Fatalf("upload: %v\n%s", err, out)
	}
	isSafe := func(r status.Report) bool { return r.SafetyVerdict == status.VerdictSafe }
	waitForStatus(t, nas, "the files are in both houses", isSafe)

	p.run("stop", "--time", "60", "redhen")
	if code := p.run("inspect", "--format", "{{.State.ExitCode}}", "redhen"); code != "0" {
		t.Errorf("the container stopped with exit code %s", code)
	}
	p.run("rm", "redhen")
	nas = p.startBox(p.composeMounts()...)
	waitForStatus(t, nas, "the new container is in the circle", isSafe)

	other.Kill()
	testkit.Must(t, os.RemoveAll(other.StateDir))
	testkit.Eventually(t, waitTimeout, time.Second, func() error {
		if out, err := rcloneCommand(t, nas, appPassword, "cat", ":webdav:recipe.txt").Output(); err != nil || string(out) != "three eggs" {
			return fmt.Errorf("after the fire, the file reads %q: %v", out, err)
		}
		return nil
	})
}

// TestContainer_KeepsBoxThatIsInVolume starts a box with only the volume, as an earlier compose file
// did. The box must keep its identity under the current file, and after the manual's move to the folder.
func TestContainer_KeepsBoxThatIsInVolume(t *testing.T) {
	home, err := newTestLab(t).AddHome(false)
	testkit.Must(t, err)
	p := newPodman(t, home.BoxNamespace)
	p.loadImage()
	runOnce := func(stateDir func() string, mounts ...string) ident.BoxID {
		t.Helper()
		p.startBox(mounts...)
		box, err := boxapi.GetBox.Get(t.Context(), api.NewClient(stateDir()))
		testkit.Must(t, err)
		p.run("rm", "--force", "--time", "60", "redhen")
		return box.ID
	}
	volume := func() string { return p.run("volume", "inspect", "--format", "{{.Mountpoint}}", "redhen") }

	want := runOnce(volume, "--volume", "redhen:/data")
	if got := runOnce(volume, p.composeMounts()...); got != want {
		t.Errorf("with the current compose file, the box is %s, want %s", got, want)
	}
	testkit.Must(t, exec.Command("cp", "-a", volume()+"/.", p.folder()).Run())
	p.run("volume", "rm", "redhen")
	if got := runOnce(p.folder, p.composeMounts()...); got != want {
		t.Errorf("after the move, the box is %s, want %s", got, want)
	}
}

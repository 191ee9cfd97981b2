package compose

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/compose-spec/compose-go/v2/cli"
	"github.com/compose-spec/compose-go/v2/types"
	"github.com/sirupsen/logrus"

	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

var projectCount = flag.Uint64("projects", 200, "the number of generated projects to compare with compose-go")

// description has the settings of a project by "CONTAINER KEY", or by "CONTAINER VARIABLE". It omits
// those that are not set.
type description map[string]string

func (d description) set(container, key string, value any) {
	text := fmt.Sprintf("%q", fmt.Sprint(value))
	if words, ok := value.([]string); ok {
		text = fmt.Sprintf("%q", words)
	}
	if !slices.Contains([]string{`""`, `"0"`, `"false"`, "[]"}, text) {
		d[container+" "+key] = text
	}
}

// differences returns the keys whose values differ.
func (d description) differences(other description) []string {
	all := maps.Clone(d)
	maps.Copy(all, other)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(key string) bool { return d[key] == other[key] })
}

func sorted(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

func describeProject(p *Project) description {
	d := description{}
	for _, c := range p.containers {
		for name, value := range c.env {
			d.set(c.Name, name, "="+value.text)
		}
		var mounts, files, ports, dependencies []string
		for _, m := range c.mounts {
			if m.source.kind == sourceAnonymous {
				m.source.name = ""
			}
			mounts = append(mounts, fmt.Sprintln(m.Target, path.Base(m.source.name), m.IsReadOnly))
			if m.source.kind == sourceInside {
				mounts = append(mounts, m.source.name)
			}
		}
		for _, f := range c.Files {
			files = append(files, fmt.Sprintln(f.Target, f.Content, f.Mode))
		}
		for _, port := range c.ports {
			ports = append(ports, fmt.Sprint(port.number))
		}
		for _, dependency := range c.DependsOn {
			dependencies = append(dependencies, fmt.Sprintln(dependency.Container, dependency.Condition == circlestate.ConditionHealthy))
		}
		h := c.HealthCheck
		for key, value := range map[string]any{
			"image": c.ImageName, "command": c.Args, "entrypoint": c.Entrypoint, "user": c.User, "working_dir": c.WorkDir,
			"hostname": c.Hostname, "init": c.HasInit, "read_only": c.IsRootReadOnly, "stop_signal": c.StopSignal,
			"stop_grace_period": c.StopSeconds, "shm_size": c.ShmMiB, "mem_limit": c.memoryMiB, "restart": c.Restart,
			"healthcheck": fmt.Sprintf("%q %d %d", h.Test, h.IntervalMillis, h.Retries),
			"volumes":     sorted(mounts), "configs": sorted(files), "ports": sorted(ports), "depends_on": sorted(dependencies),
		} {
			d.set(c.Name, key, value)
		}
	}
	return d
}

// loadWithDocker reads a project in a folder with the options that the command "docker compose" uses.
func loadWithDocker(t *testing.T, dir string, files folderOf, names []string) (*types.Project, error) {
	for name, content := range files {
		testkit.Must(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		testkit.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	var paths []string
	for _, name := range names {
		paths = append(paths, filepath.Join(dir, name))
	}
	options, err := cli.NewProjectOptions(paths, cli.WithWorkingDirectory(dir), cli.WithEnvFiles(), cli.WithDotEnv, cli.WithDefaultProfiles())
	if err != nil {
		return nil, err
	}
	return options.LoadProject(t.Context())
}

func valueOf[T any](p *T) T { return *cmp.Or(p, new(T)) }

func describeDockerProject(p *types.Project) description {
	d := description{}
	for name, s := range p.Services {
		for variable, value := range s.Environment.ToMapping() {
			d.set(name, variable, "="+value)
		}
		var ports, dependencies []string
		for _, port := range s.Ports {
			ports = append(ports, fmt.Sprint(port.Target))
		}
		for other, dependency := range s.DependsOn {
			if _, isActive := p.Services[other]; isActive {
				dependencies = append(dependencies, fmt.Sprintln(other, dependency.Condition == "service_healthy"))
			}
		}
		if s.Entrypoint != nil && len(s.Entrypoint) == 0 {
			s.Entrypoint = []string{""}
		}
		h, deploy := valueOf(s.HealthCheck), valueOf(s.Deploy)
		if h.Disable {
			h.Test = []string{"NONE"}
		}
		// The default is a documented difference, which has its own note.
		restart := map[string]circlestate.RestartPolicy{
			"": circlestate.RestartOnFailure, "on-failure": circlestate.RestartOnFailure,
			"no": circlestate.RestartNever, "none": circlestate.RestartNever,
		}[cmp.Or(valueOf(deploy.RestartPolicy).Condition, s.Restart)]
		for key, value := range map[string]any{
			"image": s.Image, "command": []string(s.Command), "entrypoint": []string(s.Entrypoint), "user": s.User,
			"working_dir": s.WorkingDir, "hostname": s.Hostname, "init": valueOf(s.Init), "read_only": s.ReadOnly,
			"stop_signal": s.StopSignal, "stop_grace_period": time.Duration(valueOf(s.StopGracePeriod)).Seconds(),
			"shm_size": s.ShmSize >> 20, "mem_limit": valueOf(deploy.Resources.Limits).MemoryBytes >> 20, "restart": restart,
			"healthcheck": fmt.Sprintf("%q %d %d", []string(h.Test), time.Duration(valueOf(h.Interval)).Milliseconds(), valueOf(h.Retries)),
			"volumes":     describeDockerMounts(p, s), "configs": describeDockerFiles(p, s), "ports": sorted(ports), "depends_on": sorted(dependencies),
		} {
			d.set(name, key, value)
		}
	}
	return d
}

func describeDockerMounts(p *types.Project, s types.ServiceConfig) (mounts []string) {
	for _, v := range s.Volumes {
		mounts = append(mounts, fmt.Sprintln(v.Target, path.Base(v.Source), v.ReadOnly))
		if name, isInside := strings.CutPrefix(v.Source, p.WorkingDir+"/"); isInside {
			mounts = append(mounts, name)
		}
	}
	return sorted(mounts)
}

func describeDockerFiles(p *types.Project, s types.ServiceConfig) (files []string) {
	for _, ref := range s.Secrets {
		content, _ := os.ReadFile(p.Secrets[ref.Source].File) // a missing file shows as a difference
		target := path.Join("/run/secrets", path.Base(cmp.Or(ref.Target, ref.Source)))
		files = append(files, fmt.Sprintln(target, string(content), uint32(valueOf(ref.Mode))))
	}
	for _, ref := range s.Configs {
		files = append(files, fmt.Sprintln(cmp.Or(ref.Target, "/"+ref.Source), p.Configs[ref.Source].Content, uint32(valueOf(ref.Mode))))
	}
	return sorted(files)
}

// namesDifference reports whether a project has a note about the setting "CONTAINER KEY".
func namesDifference(p *Project, setting string) bool {
	container, key, _ := strings.Cut(setting, " ")
	return slices.ContainsFunc(p.Notes, func(f Finding) bool {
		return f.Key == "compose.note.differs" && f.Args[3] == container && slices.Contains([]any{key, "profiles", "include"}, f.Args[1])
	})
}

// A new program gets what compose-go, the loader of Docker Compose, makes of its files. Under the former
// rules, a note names every difference.
func TestLoad_AgreesWithComposeGo(t *testing.T) {
	logrus.SetOutput(io.Discard) // compose-go warns about each unset variable
	root := t.TempDir()
	var compared, failures uint64
	for seed := range *projectCount {
		files, names := generateProject(seed)
		docker, err := loadWithDocker(t, filepath.Join(root, fmt.Sprint(seed), "My Shop"), files, names)
		o := Options{Name: "service", Folder: "My Shop", ComposeFiles: names}
		current := Load(files, o)
		o.FormatLevel = 5
		former := Load(files, o)
		var mistakes []string
		isValid := err == nil && len(docker.Services) > 0
		if current.IsBlocked() && isValid {
			mistakes = append(mistakes, fmt.Sprintf("refused: %q %+v", sentences(current.Problems), current.Questions))
		} else if isValid {
			compared++
			mistakes = compareWithDocker(describeDockerProject(docker), current, former)
		}
		if mistakes != nil {
			t.Errorf("project %d:\n%s\n%s", seed, strings.Join(mistakes, "\n"), printFiles(files))
			failures++
		}
		if failures == 3 {
			t.FailNow()
		}
	}
	t.Logf("compose-go accepts %d of %d projects", compared, *projectCount)
	if compared < *projectCount/3 {
		t.Error("too few of the generated projects are valid")
	}
}

func compareWithDocker(want description, current, former *Project) (mistakes []string) {
	got := describeProject(current)
	for _, setting := range want.differences(got) {
		mistakes = append(mistakes, fmt.Sprintf("%s is %s, want %s", setting, got[setting], want[setting]))
	}
	if former.IsBlocked() || mistakes != nil {
		return mistakes
	}
	for _, setting := range want.differences(describeProject(former)) {
		if !namesDifference(former, setting) {
			mistakes = append(mistakes, setting+" differs under the former rules without a note")
		}
	}
	return mistakes
}

func printFiles(files folderOf) (text string) {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		text += "==> " + name + "\n" + files[name]
	}
	return text
}

// A program that was installed below level 6 is updated at that level.
func TestPlan_UpdateFromTheSameFilesChangesNothing(t *testing.T) {
	for seed := range *projectCount {
		files, names := generateProject(seed)
		for _, level := range []uint64{5, 6} {
			o := Options{Name: "service", Folder: "first", ComposeFiles: names, FormatLevel: level}
			installed := makePlan(files, o, Choices{Web: "web", Port: 7})
			if installed.IsBlocked() {
				continue
			}
			o = Options{Name: "service", Folder: "second", ComposeFiles: names, Installed: &installed.Program}
			updated := makePlan(files, o, Choices{Web: "web", Port: 7})
			if got, want := updated.Program.Containers(), installed.Program.Containers(); !reflect.DeepEqual(got, want) {
				t.Fatalf("project %d from level %d:\n got %+v\nwant %+v\n%s", seed, level, got, want, printFiles(files))
			}
		}
	}
}

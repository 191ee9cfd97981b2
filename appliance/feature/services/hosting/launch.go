package hosting

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"net/url"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/feature/services/compose"
	"redhen/appliance/feature/services/image"
	"redhen/appliance/feature/services/preset"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/supervisor"
	"redhen/board/container"
	"redhen/raftnode/fsm/circlestate"
)

// s3Port is the port of the gateway at which a program reaches its bucket.
const s3Port = 9000

// launchSettings are the parts of the containers' specifications that can change without a change
// of the program's record.
type launchSettings struct {
	program circlestate.Program // with its secrets, and without placeholders
	issuer  string
}

func (s launchSettings) equal(other launchSettings) bool {
	return reflect.DeepEqual(s.program, other.program)
}

// runVariables returns the variables that lead a program to its bucket during one run.
func runVariables(gateway netip.Addr, g supervisor.Grant) map[string]string {
	host := netip.AddrPortFrom(gateway, s3Port).String()
	return map[string]string{
		"REDHEN_S3_HOST": host, "AWS_ENDPOINT_URL": "http://" + host, "AWS_ACCESS_KEY_ID": g.RunID, "AWS_SECRET_ACCESS_KEY": g.Secret,
		"AWS_REGION": "us-east-1", "AWS_DEFAULT_REGION": "us-east-1", "AWS_EC2_METADATA_DISABLED": "true",
	}
}

// launchSettings returns the settings with which the program runs. Only its main container gets
// the variables of a runner, unless it omits them. All containers can name them as placeholders.
func (w *worker) launchSettings(t target, runVars map[string]string) (launchSettings, error) {
	origin, issuer, err := w.cfg.Addresses(t.Service)
	vars := map[string]string{
		"REDHEN_URL": origin, "REDHEN_HOST": strings.TrimPrefix(origin, "https://"), "REDHEN_PORT": strconv.Itoa(t.Service.Program.Port),
		"REDHEN_ISSUER": issuer, "REDHEN_PUBLIC_S3_URL": issuer, "REDHEN_CLIENT_ID": t.Service.Name, "REDHEN_BUCKET": t.Service.Name,
	}
	maps.Copy(vars, runVars)
	var defaults []circlestate.Variable
	if t.Service.Program.Compose.OmitsBoxVariables {
		maps.DeleteFunc(vars, func(name, _ string) bool { return strings.HasPrefix(name, "AWS_") })
	} else {
		for _, name := range append(slices.Sorted(maps.Keys(vars)), "REDHEN_CLIENT_SECRET") {
			defaults = append(defaults, circlestate.Variable{Name: name, Value: "${" + name + "}"})
		}
	}
	withDefaults := t.Service
	withDefaults.Program = new(*t.Service.Program)
	withDefaults.Program.Env = append(defaults, t.Service.Program.Env...)
	program, resolveErr := w.cfg.Registry.ResolveProgram(withDefaults, vars)
	program.Env = preset.TrustGateway(program.Preset, program.Env)
	if err = cmp.Or(err, resolveErr); err != nil {
		err = fmt.Errorf("%w: %w", ProblemSettings, err)
	}
	return launchSettings{program, issuer}, err
}

// httpsPorts returns the ports at which the program may look for the circle's names.
func (s launchSettings) httpsPorts() []int {
	if u, err := url.Parse(s.issuer); err == nil {
		if port, err := strconv.Atoi(u.Port()); err == nil && port != 443 && port != s3Port {
			return []int{443, port}
		}
	}
	return []int{443}
}

// specName returns the [container.Spec.Name] of the program's container with the given name.
func specName(p circlestate.Program, name string) string {
	if slices.ContainsFunc(p.Sides, func(c circlestate.Container) bool { return c.Name == name }) {
		return name
	}
	return ""
}

// withContainers returns a network's configuration with the names of the program's containers.
func withContainers(cfg container.NetworkConfig, s service.Service) container.NetworkConfig {
	p := *s.Program
	cfg.Sides, cfg.HostNames = nil, map[string][]string{}
	for i, c := range p.Containers() {
		if i > 0 {
			cfg.Sides = append(cfg.Sides, c.Name)
		}
		names := append([]string{c.Name}, c.Aliases...)
		if c.Hostname != "" && !slices.Contains(names, c.Hostname) {
			names = append(names, c.Hostname)
		}
		cfg.HostNames[specName(p, c.Name)] = append(names, dockerNames(s, c.Name)...)
	}
	return cfg
}

// dockerNames returns the names that Docker Compose would give a container, except for those that the
// program's settings give to any container.
func dockerNames(s service.Service, name string) []string {
	names := compose.DockerNames(s.Name, name)
	if project := s.Program.Compose.Name; project != "" && project != s.Name {
		names = append(names, compose.DockerNames(project, name)...)
	}
	for _, c := range s.Program.Containers() {
		for _, taken := range append(c.Aliases, c.Name, c.Hostname) {
			names = slices.DeleteFunc(names, func(name string) bool { return strings.EqualFold(name, taken) })
		}
	}
	return names
}

// containerSpec combines the settings of a container with the configuration of its image, as
// "docker run" does. A name that no side container has stands for the main one.
func (c *workingCopy) containerSpec(t target, s launchSettings, name string) container.Spec {
	all := s.program.Containers()
	own := all[max(0, slices.IndexFunc(all, func(other circlestate.Container) bool { return other.Name == name }))]
	platform := c.images.platform(own.Image)
	spec := container.Spec{
		Name:            specName(s.program, name),
		Hostname:        own.Hostname,
		RootFS:          c.images.rootFS(own.Image),
		IsRootReadOnly:  own.IsRootReadOnly,
		ShmBytes:        int64(own.ShmMiB) << 20,
		Args:            CommandLine(own, platform),
		Env:             environment(own, platform),
		WorkDir:         cmp.Or(own.WorkDir, platform.WorkDir),
		User:            cmp.Or(own.User, platform.User),
		HasInit:         own.HasInit,
		NoNewPrivileges: own.NoNewPrivileges,
		MemoryBytes:     int64(t.MemoryMiB) << 20,
	}
	if len(all) > 1 {
		spec.Hostname = cmp.Or(own.Hostname, own.Name)
	}
	c.addMounts(&spec, own)
	return spec
}

// CommandLine returns the entry point and the command with which a container starts. As in Docker,
// another entry point discards the image's command.
func CommandLine(c circlestate.Container, platform image.Platform) []string {
	if slices.Equal(c.Entrypoint, []string{""}) {
		platform.Entrypoint = nil
	} else if len(c.Entrypoint) > 0 {
		return slices.Concat(c.Entrypoint, c.Args)
	}
	if len(c.Args) > 0 {
		return slices.Concat(platform.Entrypoint, c.Args)
	}
	return slices.Concat(platform.Entrypoint, platform.Cmd)
}

// environment returns the variables of the image and the container. The last value of a name counts.
func environment(c circlestate.Container, platform image.Platform) (env []string) {
	all := slices.Clone(platform.Env)
	for _, v := range c.Env {
		all = append(all, v.Name+"="+v.Value)
	}
	for _, variable := range all {
		name, _, _ := strings.Cut(variable, "=")
		env = append(slices.DeleteFunc(env, func(v string) bool { return strings.HasPrefix(v, name+"=") }), variable)
	}
	return env
}

func (c *workingCopy) addMounts(spec *container.Spec, own circlestate.Container) {
	spec.Volumes, spec.Tmpfs = map[string]string{}, map[string]int64{}
	for _, m := range own.Mounts {
		dir := filepath.Join(c.volumesDir(), m.Folder)
		if m.Subpath == "" && !m.IsReadOnly {
			spec.Volumes[m.Target] = dir
			continue
		}
		spec.Mounts = append(spec.Mounts, container.Mount{Dir: dir, Target: m.Target, Subpath: m.Subpath, IsFile: m.IsFile, IsReadOnly: m.IsReadOnly})
	}
	for _, f := range own.Files {
		mode := fs.FileMode(cmp.Or(f.Mode, 0o444))
		spec.Files = append(spec.Files, container.File{Target: f.Target, Content: f.Content, Mode: mode, UID: int(f.UID), GID: int(f.GID)})
	}
	for _, t := range own.Tmpfs {
		spec.Tmpfs[t.Target] = int64(t.SizeMiB) << 20
	}
}

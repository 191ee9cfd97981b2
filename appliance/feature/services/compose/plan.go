package compose

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"redhen/raftnode/fsm/circlestate"
)

// The limits of a program whose compose file names none.
const (
	defaultWebMemoryMiB  = 512
	defaultSideMemoryMiB = 256
	defaultDiskMiB       = 1024
)

// Image describes the image of a container.
type Image struct {
	Digest        string
	Architectures []string
	Ports         []int    // the TCP ports that it exposes
	Volumes       []string // the folders that it declares as data
	HasCommand    bool     // it has an entry point or a command
}

// Choices holds what the user has decided. Zero fields leave the decision to [Project.Plan].
type Choices struct {
	Web                string // the container that serves HTTP
	Port               int
	MemoryMiB, DiskMiB int
	// RemovesUnused lets an update remove the data folders and secrets that the file no longer has.
	RemovesUnused bool
	// FreeMemoryMiB limits the default amount of memory, unless it is zero.
	FreeMemoryMiB int
}

// Endpoint is a port of a container.
type Endpoint struct {
	Container string
	Port      int
}

// Plan says what installing a project would do.
type Plan struct {
	Report
	// Program has the values of its secrets. It is complete only if the report is not blocked.
	Program circlestate.Program
	Folders []Folder
	// Endpoints lists the ports that may serve HTTP. NeedsEndpoint says that the user must choose.
	Endpoints     []Endpoint
	NeedsEndpoint bool
	// HasUnused reports that the installed program has data folders or secrets that the file lacks.
	HasUnused bool
}

// planner holds the state of [Project.Plan].
type planner struct {
	Plan
	project    *Project
	images     map[string]Image
	choices    Choices
	containers []*container // the one that serves HTTP first
	// withoutLabels has the endpoints that the files and images list, not counting Traefik's labels.
	withoutLabels endpointLists
}

// Plan returns the program for a project that is not blocked. The keys of images are the names of the
// containers. Plan may be called once.
func (p *Project) Plan(images map[string]Image, choices Choices) Plan {
	b := &planner{Plan: Plan{Report: p.Report}, project: p, images: images, choices: choices}
	if p.record != nil {
		b.Program.Compose = *p.record
	}
	b.chooseEndpoint()
	b.planFolders()
	var containers []circlestate.Container
	for _, c := range b.containers {
		containers = append(containers, b.finishContainer(c))
	}
	b.Program.SetContainers(containers)
	b.rememberVariables()
	b.chooseArchitectures()
	b.chooseLimits()
	return b.Plan
}

// finishContainer adds the image and the variables, and turns the passwords into secrets.
func (b *planner) finishContainer(c *container) circlestate.Container {
	out, finder := c.Container, &b.project.secrets
	out.Image = b.images[c.Name].Digest
	if !b.images[c.Name].HasCommand && len(c.Args) == 0 && strings.Join(c.Entrypoint, "") == "" {
		b.AddProblem(c.imageAt, "compose.problem.no-command", "name", c.Name)
	}
	for _, command := range []*[]string{&out.Entrypoint, &out.Args, &out.HealthCheck.Test} {
		*command = finder.hideInCommand(*command, c.commandSecrets, b.addPlaceholder)
	}
	for i, f := range out.Files {
		out.Files[i].IsSecret = f.Content != "" && (f.IsSecret || finder.hasSecret(f.Content, nil))
	}
	for _, name := range slices.Sorted(maps.Keys(c.env)) {
		value := c.env[name]
		v := circlestate.Variable{Name: name, Value: value.text}
		v.IsSecret = isSecret(name, v.Value) || finder.hasSecret(v.Value, value.secrets)
		out.Env = append(out.Env, v)
	}
	out.Env = b.keepSecrets(c, out.Env)
	if c.restartAt == (Position{}) && c != b.containers[0] {
		b.AddNote(Position{}, "compose.note.restarts")
	}
	for _, v := range out.Env {
		b.adviseOnVariable(c, v)
	}
	return out
}

var (
	addressName    = regexp.MustCompile(`(?i)(^|_)(domain|origins?|(base|root|app|site|public|external)_?url)$|^[a-z]*_?url$`)
	exampleAddress = regexp.MustCompile(`(?i)^$|^(https?://)?[\w.-]*(localhost|example\.|domain\.|127\.0\.0\.1|192\.168\.)`)
)

// adviseOnVariable points out what the makers of a compose file expect their users to fill in.
func (b *planner) adviseOnVariable(c *container, v circlestate.Variable) {
	value := c.env[v.Name]
	switch {
	case value == nil || v.IsSecret:
	case v.Value == "" && isSecretName(v.Name) && len(value.unset) == 0:
		b.AddNote(value.Position, "compose.note.empty-secret", "name", v.Name)
	case c == b.containers[0] && addressName.MatchString(v.Name) && exampleAddress.MatchString(v.Value):
		b.AddNote(value.Position, "compose.note.address", "name", v.Name)
	}
}

// installedContainer returns the container of a program that has a name, or else the zero value.
func installedContainer(p *circlestate.Program, name string) circlestate.Container {
	if p == nil {
		return circlestate.Container{}
	}
	all := p.Containers()
	i := slices.IndexFunc(all, func(c circlestate.Container) bool { return c.Name == name })
	if i < 0 {
		return circlestate.Container{}
	}
	return all[i]
}

// predecessor returns the installed container that c replaces, or else the zero value. The container
// that serves HTTP may have a new name, as it does when a program first gets a compose file.
func (b *planner) predecessor(c *container) circlestate.Container {
	installed := b.project.installed
	old := installedContainer(installed, c.Name)
	if old.Name != "" || installed == nil || c != b.containers[0] {
		return old
	}
	main := installed.Containers()[0]
	if b.project.container(main.Name) != nil {
		return circlestate.Container{}
	}
	return main
}

// keepSecrets returns the variables of a container with the installed secrets that the file lacks or
// leaves empty. What was secret stays secret.
func (b *planner) keepSecrets(c *container, env []circlestate.Variable) []circlestate.Variable {
	for _, old := range b.predecessor(c).Env {
		if !old.IsSecret || old.Value == "" {
			continue
		}
		i := slices.IndexFunc(env, func(v circlestate.Variable) bool { return v.Name == old.Name })
		if i >= 0 && env[i].Value != "" {
			env[i].IsSecret = true
			if env[i].Value != old.Value {
				b.AddNote(c.env[old.Name].Position, "compose.note.secret-changes", "name", old.Name)
			}
			continue
		}
		b.HasUnused = true
		if b.choices.RemovesUnused {
			b.AddNote(c.at, "compose.note.secret-removed", "name", old.Name)
			continue
		}
		b.AddNote(c.at, "compose.note.secret-kept", "name", old.Name)
		env = append(slices.DeleteFunc(env, func(v circlestate.Variable) bool { return v.Name == old.Name }), old)
	}
	slices.SortFunc(env, func(a, b circlestate.Variable) int { return cmp.Compare(a.Name, b.Name) })
	return env
}

var rememberedName = regexp.MustCompile(`^[A-Za-z_]\w{0,99}$`)

// rememberVariables stores the variables that the file has used. All are stored as secrets, because a
// name need not show that its value is one.
func (b *planner) rememberVariables() {
	variables := b.project.variables
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		prefix := RememberedPrefix
		if b.project.isMarked[name] {
			prefix = markedPrefix
		}
		if variables[name] != "" && rememberedName.MatchString(name) {
			v := circlestate.Variable{Name: prefix + name, Value: variables[name], IsSecret: true}
			b.Program.Placeholders = append(b.Program.Placeholders, v)
		}
	}
}

// chooseArchitectures finds the processors for which all images exist.
func (b *planner) chooseArchitectures() {
	common := slices.Clone(b.images[b.containers[0].Name].Architectures)
	for _, c := range b.containers[1:] {
		own := b.images[c.Name].Architectures
		common = slices.DeleteFunc(common, func(arch string) bool { return !slices.Contains(own, arch) })
		if len(common) == 0 {
			b.AddProblem(c.imageAt, "compose.problem.processors", "name", c.Name)
			break
		}
	}
	b.Program.Architectures = common
}

// chooseLimits sets the memory and the disk space. An update lowers neither unless the user asks.
func (b *planner) chooseLimits() {
	old, extension := cmp.Or(b.project.installed, &circlestate.Program{}), b.project.extension
	var stated, guessed int
	for i, c := range b.containers {
		switch {
		case c.memoryMiB > 0:
			stated += c.memoryMiB
		case i == 0:
			guessed += defaultWebMemoryMiB
		default:
			guessed += defaultSideMemoryMiB
		}
	}
	memory := stated + guessed
	if b.project.installed != nil && stated == 0 {
		memory = old.MemoryMiB + defaultSideMemoryMiB*(len(b.containers)-1-len(old.Sides))
	}
	if free := b.choices.FreeMemoryMiB; free > 0 && guessed > 0 {
		memory = min(memory, max(free, stated+defaultSideMemoryMiB))
	}
	b.Program.MemoryMiB = cmp.Or(b.choices.MemoryMiB, max(cmp.Or(extension.MemoryMiB, memory), old.MemoryMiB, circlestate.MinProgramMiB))

	var uploadedMiB int
	for _, f := range b.Folders {
		uploadedMiB += int(f.UploadBytes >> 20)
	}
	disk := min(max(cmp.Or(old.DiskMiB, defaultDiskMiB), 2*uploadedMiB), circlestate.MaxProgramDiskMiB)
	b.Program.DiskMiB = cmp.Or(b.choices.DiskMiB, max(cmp.Or(extension.DiskMiB, disk), old.DiskMiB))
}

package circlestate

import (
	"cmp"
	"path"
	"slices"
	"strings"
)

// ContainersMinFormatLevel is the format level from which a program can have [ContainerOptions],
// side containers and placeholders.
const ContainersMinFormatLevel = 5

// MaxProgramContainers is the maximum number of containers in a program, including the main one.
// [ContainerLimit] is lower at older format levels.
const MaxProgramContainers = 8

// DefaultContainerName is the name of a main container whose record has none.
const DefaultContainerName = "app"

// Container holds the settings of one container of a program. The main container serves HTTP, and
// the side containers can be reached only by the program's other containers.
type Container struct {
	ImageName string `cbor:"1,keyasint,omitempty"` // as typed, or the file name of the archive
	Image     string `cbor:"2,keyasint"`           // the digest of the stored image, "sha256:…"
	// Args replaces the command of the image, unless it is empty.
	Args []string   `cbor:"4,keyasint,omitempty"`
	Env  []Variable `cbor:"5,keyasint,omitempty"`
	ContainerOptions
}

// ContainerOptions are the settings of a container that require [ContainersMinFormatLevel]. They
// mean what they mean in the Compose specification. A zero value leaves the choice to the image.
type ContainerOptions struct {
	// Name and Aliases are the host names under which the program's containers reach this one.
	Name     string   `cbor:"20,keyasint,omitempty"`
	Aliases  []string `cbor:"21,keyasint,omitempty"`
	Hostname string   `cbor:"22,keyasint,omitempty"` // what the container calls itself

	// Entrypoint replaces the image's entry point, and the image's command is then ignored. A single
	// empty string removes the entry point, as "docker run --entrypoint=" does.
	Entrypoint []string `cbor:"23,keyasint,omitempty"`
	User       string   `cbor:"24,keyasint,omitempty"` // NAME or UID, optionally with :GROUP or :GID
	WorkDir    string   `cbor:"25,keyasint,omitempty"`
	StopSignal string   `cbor:"26,keyasint,omitempty"` // such as SIGINT
	// StopSeconds shortens the time that the container has to exit before it is killed. It cannot
	// extend the time that the whole program has.
	StopSeconds uint16 `cbor:"36,keyasint,omitempty"`
	// HasInit makes a small init process 1, which forwards signals and reaps orphans.
	HasInit bool `cbor:"27,keyasint,omitempty"`
	// NoNewPrivileges keeps setuid programs from changing their user.
	NoNewPrivileges bool `cbor:"37,keyasint,omitempty"`

	Mounts         []Mount `cbor:"28,keyasint,omitempty"`
	Files          []File  `cbor:"29,keyasint,omitempty"`
	Tmpfs          []Tmpfs `cbor:"30,keyasint,omitempty"`
	ShmMiB         int     `cbor:"31,keyasint,omitempty"` // the size of /dev/shm
	IsRootReadOnly bool    `cbor:"32,keyasint,omitempty"`

	HealthCheck HealthCheck   `cbor:"33,keyasint,omitempty"`
	DependsOn   []Dependency  `cbor:"34,keyasint,omitempty"`
	Restart     RestartPolicy `cbor:"35,keyasint,omitempty"`
}

// Mount shows a data folder, or a part of one, in a container. Several containers may mount the same
// folder, and the target of one mount may lie inside that of another.
type Mount struct {
	// Folder is the name of the data folder, which is also its directory name in snapshots.
	Folder string `cbor:"1,keyasint"`
	Target string `cbor:"2,keyasint"` // a clean, absolute path
	// Subpath is the clean, relative path of a file or directory in the folder. If it is empty, the
	// whole folder is mounted.
	Subpath string `cbor:"3,keyasint,omitempty"`
	// IsFile says that a missing Subpath is created as an empty file instead of a directory.
	IsFile     bool `cbor:"4,keyasint,omitempty"`
	IsReadOnly bool `cbor:"5,keyasint,omitempty"`
}

// File is a small read-only text file whose content is a setting instead of data, such as a secret
// or a config of a compose file.
type File struct {
	Target   string `cbor:"1,keyasint"`           // a clean, absolute path
	Content  string `cbor:"2,keyasint,omitempty"` // empty if IsSecret is set
	IsSecret bool   `cbor:"3,keyasint,omitempty"`
	Mode     uint32 `cbor:"4,keyasint,omitempty"` // permission bits; zero means 0444
	UID      uint16 `cbor:"5,keyasint,omitempty"`
	GID      uint16 `cbor:"6,keyasint,omitempty"`
	// IsLiteral says that no placeholder is replaced in the content. It requires
	// ComposeProjectMinFormatLevel.
	IsLiteral bool `cbor:"7,keyasint,omitempty"`
}

// Tmpfs is a folder in memory that is empty at each start. It counts against the memory limit.
type Tmpfs struct {
	Target  string `cbor:"1,keyasint"`
	SizeMiB int    `cbor:"2,keyasint,omitempty"` // zero leaves only the program's memory limit
}

// HealthCheck is a command that tells the containers that depend on a container when it is ready.
// Zero fields take the image's values, or else Docker's defaults.
type HealthCheck struct {
	// Test is ["CMD", program, arguments...], ["CMD-SHELL", command] or ["NONE"].
	Test              []string `cbor:"1,keyasint,omitempty"`
	IntervalMillis    int      `cbor:"2,keyasint,omitempty"`
	TimeoutMillis     int      `cbor:"3,keyasint,omitempty"`
	StartPeriodMillis int      `cbor:"4,keyasint,omitempty"`
	Retries           int      `cbor:"5,keyasint,omitempty"`
}

// Dependency delays the start of a container until another one meets a condition.
type Dependency struct {
	Container string    `cbor:"1,keyasint"`
	Condition Condition `cbor:"2,keyasint,omitempty"`
}

// Condition is a condition of depends_on in a compose file.
type Condition uint8

// The conditions of a [Dependency].
const (
	ConditionStarted   Condition = iota // service_started
	ConditionHealthy                    // service_healthy
	ConditionCompleted                  // service_completed_successfully
)

// RestartPolicy says whether a side container starts again after it has exited. The main container
// always does.
type RestartPolicy uint8

// The restart policies.
const (
	RestartAlways    RestartPolicy = iota // always and unless-stopped
	RestartOnFailure                      // unless its exit status is 0
	RestartNever                          // until the whole program starts again
)

// Containers returns copies of all containers, the main one first. Each has a name, and the Mounts
// of the main one begin with the program's Volumes.
func (p Program) Containers() []Container {
	p = p.Clone()
	main := Container{
		ImageName:        p.ImageName,
		Image:            p.Image,
		Args:             p.Args,
		Env:              p.Env,
		ContainerOptions: p.ContainerOptions,
	}
	main.Name = cmp.Or(main.Name, DefaultContainerName)
	main.Mounts = nil
	for _, target := range p.Volumes {
		main.Mounts = append(main.Mounts, Mount{Folder: VolumeDirName(target), Target: target})
	}
	main.Mounts = append(main.Mounts, p.Mounts...)
	return append([]Container{main}, p.Sides...)
}

// SetContainers is the inverse of [Program.Containers]. The list must not be empty. A mount of the
// main container becomes one of the Volumes if it means the same there.
func (p *Program) SetContainers(list []Container) {
	main := list[0].clone()
	p.ImageName = main.ImageName
	p.Image = main.Image
	p.Args = main.Args
	p.Env = main.Env
	p.ContainerOptions = main.ContainerOptions
	if p.Name == DefaultContainerName {
		p.Name = ""
	}
	p.Volumes, p.Mounts = nil, nil
	for _, m := range main.Mounts {
		overlaps := func(other string) bool { return isBelow(m.Target, other) || isBelow(other, m.Target) }
		if m == (Mount{Folder: VolumeDirName(m.Target), Target: m.Target}) && !slices.ContainsFunc(p.Volumes, overlaps) {
			p.Volumes = append(p.Volumes, m.Target)
		} else {
			p.Mounts = append(p.Mounts, m)
		}
	}
	p.Sides = cloneContainers(list[1:])
}

// Images returns the digests of the images of all containers, each once, the main one first.
func (p Program) Images() (digests []string) {
	for _, c := range p.Containers() {
		if !slices.Contains(digests, c.Image) {
			digests = append(digests, c.Image)
		}
	}
	return digests
}

// DataFolder is a folder whose contents are saved.
type DataFolder struct {
	Name string // of its directory in snapshots and downloads
	Uses []FolderUse
}

// FolderUse is a mount of a [DataFolder] in the named container.
type FolderUse struct {
	Container string
	Mount
}

// DataFolders returns the data folders of all containers, in the order of their first use.
func (p Program) DataFolders() (folders []DataFolder) {
	for _, c := range p.Containers() {
		for _, m := range c.Mounts {
			i := slices.IndexFunc(folders, func(f DataFolder) bool { return f.Name == m.Folder })
			if i < 0 {
				i = len(folders)
				folders = append(folders, DataFolder{Name: m.Folder})
			}
			folders[i].Uses = append(folders[i].Uses, FolderUse{c.Name, m})
		}
	}
	return folders
}

// VolumeDirName returns the name of the data folder that one of a program's Volumes stands for. The
// names are flat, so no path leads through a link that a program has made.
func VolumeDirName(target string) string {
	return strings.NewReplacer("%", "%25", "_", "%5F", "/", "_").Replace(strings.TrimPrefix(target, "/"))
}

// StartOrder returns the containers so that each comes after those on which it depends. Apart from
// that, the side containers come before the main one. It leaves out the containers whose
// dependencies can never be met, which a valid program does not have.
func (p Program) StartOrder() (ordered []Container) {
	all := p.Containers()
	waiting := append(all[1:], all[0])
	isPending := func(d Dependency) bool {
		return !slices.ContainsFunc(ordered, func(c Container) bool { return c.Name == d.Container })
	}
	for {
		i := slices.IndexFunc(waiting, func(c Container) bool { return !slices.ContainsFunc(c.DependsOn, isPending) })
		if i < 0 {
			return ordered
		}
		ordered = append(ordered, waiting[i])
		waiting = slices.Delete(waiting, i, i+1)
	}
}

// RequiredLevel returns the format level that a circle needs to store the program.
func (p Program) RequiredLevel() uint64 {
	if p.needsComposeProjectLevel() {
		return ComposeProjectMinFormatLevel
	}
	hasOptions := len(encode(p.ContainerOptions)) > len(encode(ContainerOptions{}))
	if hasOptions || len(p.Sides) > 0 || len(p.Placeholders) > 0 {
		return ContainersMinFormatLevel
	}
	if p.GoBack.SurvivesMerge() {
		return GoBackMergeMinFormatLevel
	}
	return ProgramMinFormatLevel
}

func (s MergeBundleSpace) hasLevel5ServiceSettings() bool {
	return s.Space.IsService() && s.Space.requiredLevel() >= ContainersMinFormatLevel
}

func cloneContainers(list []Container) (clones []Container) {
	for _, c := range list {
		clones = append(clones, c.clone())
	}
	return clones
}

func (c Container) clone() Container {
	c.Args = slices.Clone(c.Args)
	c.Env = slices.Clone(c.Env)
	c.ContainerOptions = c.ContainerOptions.clone()
	return c
}

func (o ContainerOptions) clone() ContainerOptions {
	o.Aliases = slices.Clone(o.Aliases)
	o.Entrypoint = slices.Clone(o.Entrypoint)
	o.Mounts = slices.Clone(o.Mounts)
	o.Files = slices.Clone(o.Files)
	o.Tmpfs = slices.Clone(o.Tmpfs)
	o.HealthCheck.Test = slices.Clone(o.HealthCheck.Test)
	o.DependsOn = slices.Clone(o.DependsOn)
	return o
}

// isMountTarget reports whether something may be mounted at the path.
func isMountTarget(target string) bool {
	isClean := path.IsAbs(target) && target == path.Clean(target) && checkText(target) == nil
	return isClean && target != "/" && !isBelow(target+"/", "/dev", "/proc", "/sys")
}

package circlestate

import (
	"cmp"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// maxHealthCheckMillis limits the durations of a [HealthCheck] to a day.
const maxHealthCheckMillis = 24 * 60 * 60 * 1000

var (
	// containerNamePattern matches the names that Compose allows, up to the length of a host name.
	containerNamePattern = regexp.MustCompile(`^[a-zA-Z0-9_][a-zA-Z0-9_.-]{0,62}$`)
	userPattern          = regexp.MustCompile(`^([a-zA-Z0-9_][a-zA-Z0-9_.$-]{0,63}(:[a-zA-Z0-9_][a-zA-Z0-9_.$-]{0,63})?)?$`)
	stopSignalPattern    = regexp.MustCompile(`^[A-Za-z0-9+-]{0,16}$`)
	placeholderPattern   = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]{0,127}$`)
)

// checkContainers checks the settings that require [ContainersMinFormatLevel].
func (p *Program) checkContainers() error {
	if len(p.Sides) >= MaxProgramContainers {
		return &ProgramError{Setting: "containers"}
	}
	if p.Compose.Name != "" && !containerNamePattern.MatchString(p.Compose.Name) {
		return &ProgramError{"option", "name"}
	}
	all := p.Containers()
	if slices.ContainsFunc(p.Sides, Container.hasInvalidImage) {
		return &ProgramError{Setting: "image"}
	}
	for _, c := range all {
		if err := cmp.Or(c.checkNames(all), c.checkProcess(), c.checkTargets(), checkVariables(c.Env)); err != nil {
			return err
		}
	}
	for _, m := range slices.Concat(p.Mounts, sideMounts(p.Sides)) {
		if !m.hasValidSource() {
			return &ProgramError{"volume", m.Target}
		}
	}
	for _, v := range p.Placeholders {
		if !placeholderPattern.MatchString(v.Name) || strings.HasPrefix(v.Name, "REDHEN_") {
			return &ProgramError{"variable", v.Name}
		}
	}
	return cmp.Or(checkVariables(p.Placeholders), p.checkDependencies())
}

func sideMounts(sides []Container) (mounts []Mount) {
	for _, c := range sides {
		mounts = append(mounts, c.Mounts...)
	}
	return mounts
}

func (c Container) hasInvalidImage() bool {
	return !imageDigestPattern.MatchString(c.Image) || isNotEnvironmentText(c.ImageName)
}

// checkNames ensures that each host name of c is valid, and that no other container has c's name.
func (c Container) checkNames(all []Container) error {
	owners := 0
	for _, other := range all {
		for _, name := range append([]string{other.Name}, other.Aliases...) {
			if strings.EqualFold(name, c.Name) {
				owners++
				break
			}
		}
	}
	if owners > 1 {
		return &ProgramError{"container", c.Name}
	}
	for _, name := range append([]string{c.Name, cmp.Or(c.Hostname, c.Name)}, c.Aliases...) {
		if !containerNamePattern.MatchString(name) {
			return &ProgramError{"container", name}
		}
	}
	return nil
}

func (c Container) checkProcess() error {
	switch {
	case len(c.Env) > MaxProgramVariables || max(len(c.Args), len(c.Entrypoint), len(c.HealthCheck.Test)) > MaxProgramArgs:
		return &ProgramError{Setting: "size"}
	case slices.ContainsFunc(slices.Concat(c.Entrypoint, c.Args), isNotEnvironmentText):
		return &ProgramError{Setting: "argument"}
	case !userPattern.MatchString(c.User):
		return &ProgramError{"user", c.User}
	case c.WorkDir != "" && (!path.IsAbs(c.WorkDir) || checkText(c.WorkDir) != nil):
		return &ProgramError{"option", "working_dir"}
	case !stopSignalPattern.MatchString(c.StopSignal):
		return &ProgramError{"option", "stop_signal"}
	case c.ShmMiB < 0 || c.ShmMiB > MaxProgramMemoryMiB:
		return &ProgramError{"option", "shm_size"}
	case c.Restart > RestartNever:
		return &ProgramError{"option", "restart"}
	case !c.HealthCheck.isValid():
		return &ProgramError{"option", "healthcheck"}
	}
	return nil
}

func (h HealthCheck) isValid() bool {
	numbers := []int{h.IntervalMillis, h.TimeoutMillis, h.StartPeriodMillis, h.Retries}
	if slices.Min(numbers) < 0 || slices.Max(numbers) > maxHealthCheckMillis || slices.ContainsFunc(h.Test, isNotEnvironmentText) {
		return false
	}
	switch len(h.Test) {
	case 0:
		return true
	case 1:
		return h.Test[0] == "NONE"
	}
	return h.Test[0] == "CMD" || h.Test[0] == "CMD-SHELL"
}

// checkTargets ensures that everything that c mounts has a valid target of its own.
func (c Container) checkTargets() error {
	if max(len(c.Mounts), len(c.Files), len(c.Tmpfs)) > MaxProgramVolumes {
		return &ProgramError{Setting: "size"}
	}
	var targets []string
	for _, m := range c.Mounts {
		targets = append(targets, m.Target)
	}
	for _, f := range c.Files {
		if isNotEnvironmentText(f.Content) || f.IsSecret && f.Content != "" || f.Mode > 0o777 {
			return &ProgramError{"volume", f.Target}
		}
		targets = append(targets, f.Target)
	}
	for _, t := range c.Tmpfs {
		if t.SizeMiB < 0 || t.SizeMiB > MaxProgramMemoryMiB {
			return &ProgramError{"volume", t.Target}
		}
		targets = append(targets, t.Target)
	}
	for i, target := range targets {
		if !isMountTarget(target) || slices.Contains(targets[:i], target) {
			return &ProgramError{"volume", target}
		}
	}
	return nil
}

func (m Mount) hasValidSource() bool {
	const maxFileNameLen = 255
	isLocal := func(name string) bool { return name != "." && fs.ValidPath(name) && checkText(name) == nil }
	if !isLocal(m.Folder) || strings.Contains(m.Folder, "/") || len(m.Folder) > maxFileNameLen {
		return false
	}
	return isLocal(m.Subpath) || m.Subpath == "" && !m.IsFile
}

// checkDependencies rejects unknown containers and cycles. Nothing can wait for the main container to
// complete, because it always starts again.
func (p *Program) checkDependencies() error {
	all, ordered := p.Containers(), p.StartOrder()
	for _, c := range all {
		isInvalid := func(d Dependency) bool {
			return d.Condition > ConditionCompleted || d.Condition == ConditionCompleted && d.Container == all[0].Name
		}
		canStart := slices.ContainsFunc(ordered, func(other Container) bool { return other.Name == c.Name })
		if !canStart || slices.ContainsFunc(c.DependsOn, isInvalid) {
			return &ProgramError{"dependency", c.Name}
		}
	}
	return nil
}

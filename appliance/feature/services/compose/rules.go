package compose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"redhen/raftnode/fsm/circlestate"
)

// BoxVariablesKey is the top-level key with which a file asks for the variables of a runner.
const BoxVariablesKey = "x-redhen-variables"

// rules says how the files of a project are read.
//
// The release with format level 5 read a few values differently from Docker Compose. A program that was
// installed under those former rules keeps them, because its database may have been created with such
// a value as its password. So does a new program while the circle has a box of that release, which would
// change the values at the next update.
type rules struct {
	isDocker bool
	// omitsBoxVariables is as in [circlestate.ComposeProject].
	omitsBoxVariables bool
	// projectName is the value of ${COMPOSE_PROJECT_NAME} under Docker's rules.
	projectName string
	// omitsPlaceholders replaces a reference to one of the box's variables with the bare name. Any
	// placeholder that remains in the settings is then literal text for Docker.
	omitsPlaceholders bool
}

// Load reads a project. It reports every mistake in the project's [Report], and never fails.
func Load(files Files, o Options) *Project {
	o.FormatLevel = cmp.Or(o.FormatLevel, circlestate.ComposeProjectMinFormatLevel)
	o.remembered = variablesToRemember(files, o)
	// The first pass also finds the top-level keys on which the values of variables depend.
	l := load(files, o, rules{})
	if l.isExhausted || l.File == "" {
		return l.Project
	}
	name, isNameStated := l.chooseProjectName()
	record := circlestate.ComposeProject{
		Name:              name,
		HasDockerRules:    o.hasDockerRules(),
		OmitsBoxVariables: l.choosesToOmitBoxVariables(),
	}
	// For a comparison with Docker, only what the file asks for counts.
	isComparison := !record.HasDockerRules && l.boxVariablesChoice == nil
	docker := load(files, o, rules{isDocker: true, omitsBoxVariables: record.OmitsBoxVariables || isComparison, projectName: name})
	switch {
	case record.HasDockerRules:
		l = docker
	case record.OmitsBoxVariables:
		l = load(files, o, rules{omitsBoxVariables: true})
	}
	if !record.HasDockerRules {
		l.reportDifferences(docker)
	}
	if o.canRecordProject() {
		l.record = &record
	}
	l.name = name
	l.reportGuessedName(isNameStated)
	l.linkDockerNames()
	l.reportBoxVariables()
	l.reportLiteralPlaceholders()
	return l.Project
}

func (o Options) canRecordProject() bool {
	return o.FormatLevel >= circlestate.ComposeProjectMinFormatLevel
}

func (o Options) hasDockerRules() bool {
	if o.Installed != nil {
		return o.Installed.Compose.HasDockerRules
	}
	return o.canRecordProject()
}

// choosesToOmitBoxVariables reports whether the program gets only the variables that its file names.
func (l *loader) choosesToOmitBoxVariables() bool {
	switch {
	case !l.options.canRecordProject():
		return false
	case l.boxVariablesChoice != nil:
		return !l.boolean(l.boxVariablesChoice)
	case l.installed != nil:
		return l.installed.Compose.OmitsBoxVariables
	}
	// The export of a program that has the variables lists some of them, and may rely on the others.
	web := l.container(l.extension.Web)
	return web == nil || web.env["REDHEN_PORT"] == nil
}

// reportBoxVariables points out where the box's bucket and the program's own account at Amazon could be
// mistaken for each other.
func (l *loader) reportBoxVariables() {
	for _, q := range l.Questions {
		if l.omitsBoxVariables && slices.Contains(bucketVariables, q.Variable) {
			l.AddNote(Position{}, "compose.note.bucket")
		}
	}
	isWanted := l.boxVariablesChoice != nil && l.boolean(l.boxVariablesChoice)
	if l.omitsBoxVariables || isWanted {
		return
	}
	message := "compose.note.box-variables"
	if !l.options.canRecordProject() {
		message = "compose.note.box-variables-outdated"
	}
	for _, c := range l.containers {
		key := c.env["AWS_ACCESS_KEY_ID"]
		hasOwnKey := key != nil && key.text != "${AWS_ACCESS_KEY_ID}"
		if hasOwnKey || l.boxVariablesChoice != nil {
			l.AddNote(Position{}, message)
		}
	}
}

// reportDifferences names each setting that has another value under Docker's rules.
func (l *loader) reportDifferences(docker *loader) {
	for _, c := range l.containers {
		other := docker.container(c.Name)
		if other == nil {
			l.AddNote(c.at, "compose.note.differs", "key", docker.keyThatOmits(c), "name", c.Name)
			continue
		}
		own, others := c.settings(), other.settings()
		all := maps.Clone(own)
		maps.Copy(all, others)
		for _, key := range slices.Sorted(maps.Keys(all)) {
			if own[key] == others[key] {
				continue
			}
			at := c.at
			name, isVariable := strings.CutPrefix(key, variablePrefix)
			if isVariable && c.env[name] != nil {
				at = c.env[name].Position
			}
			l.AddNote(at, "compose.note.differs", "key", name, "name", c.Name)
		}
	}
	for _, c := range docker.containers {
		if l.container(c.Name) == nil {
			l.AddNote(c.at, "compose.note.differs", "key", l.keyThatOmits(c), "name", c.Name)
		}
	}
}

// keyThatOmits returns the key because of which the project lacks a container that it has under the other
// rules.
func (l *loader) keyThatOmits(c *container) string {
	if l.definition("services", c.Name) == nil {
		return "include"
	}
	return "profiles"
}

// variablePrefix begins the keys of [container.settings] that stand for a variable.
const variablePrefix = "environment."

// settings describes what a container has under each key of its service.
func (c *container) settings() map[string]string {
	var mounts, ports []string
	for _, m := range c.mounts {
		mounts = append(mounts, fmt.Sprint(m.Mount, m.source))
	}
	for _, p := range c.ports {
		ports = append(ports, fmt.Sprint(p.number, p.isPublished, p.isSingleTCP))
	}
	described := map[string]string{}
	for key, value := range map[string]any{
		"image":             c.ImageName,
		"command":           c.Args,
		"entrypoint":        c.Entrypoint,
		"user":              c.User,
		"working_dir":       c.WorkDir,
		"hostname":          c.Hostname,
		"container_name":    c.Aliases,
		"init":              c.HasInit,
		"read_only":         c.IsRootReadOnly,
		"security_opt":      c.NoNewPrivileges,
		"restart":           c.Restart,
		"stop_signal":       c.StopSignal,
		"stop_grace_period": c.StopSeconds,
		"healthcheck":       c.HealthCheck,
		"depends_on":        c.DependsOn,
		"mem_limit":         c.memoryMiB,
		"shm_size":          c.ShmMiB,
		"tmpfs":             c.Tmpfs,
		"configs":           c.Files,
		"volumes":           mounts,
		"ports":             ports,
	} {
		described[key] = fmt.Sprintf("%#v", value)
	}
	for name, value := range c.env {
		described[variablePrefix+name] = "=" + value.text
	}
	return described
}

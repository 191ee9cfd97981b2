package compose

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

const projectNameVariable = "COMPOSE_PROJECT_NAME"

var notInProjectName = regexp.MustCompile(`[^a-z0-9_-]`)

// normalizeProjectName follows loader.NormalizeProjectName of compose-go, up to the length of a host
// name.
func normalizeProjectName(name string) string {
	name = notInProjectName.ReplaceAllString(strings.ToLower(name), "")
	return fmt.Sprintf("%.63s", strings.TrimLeft(name, "_-"))
}

// chosenProjectName returns the name that a variable gives the project, now or at an earlier update.
func (l *loader) chosenProjectName() string {
	name, _ := l.suppliedValue(l.rootScope, projectNameVariable)
	return cmp.Or(name, l.options.remembered[projectNameVariable])
}

// chooseProjectName returns the name that Docker Compose gives the project. If the files state none,
// that is the name of their folder, which a browser does not send and an update must not change.
func (l *loader) chooseProjectName() (name string, isStated bool) {
	if name := normalizeProjectName(cmp.Or(l.chosenProjectName(), l.declaredName)); name != "" {
		return name, true
	}
	if l.installed != nil && l.installed.Compose.Name != "" {
		return l.installed.Compose.Name, true
	}
	folder := path.Base(path.Join(l.options.Folder, l.rootScope.dir))
	return cmp.Or(normalizeProjectName(folder), normalizeProjectName(l.options.Name)), false
}

// reportGuessedName says which name the files get if they use one, but do not state it.
func (l *loader) reportGuessedName(isStated bool) {
	if l.usesProjectName && !isStated {
		l.AddNote(Position{}, "compose.note.project-name", "name", l.name)
	}
}

// dockerName matches the names that Docker Compose gives containers: PROJECT-SERVICE-1, and before its
// version 2, PROJECT_SERVICE_1.
var dockerName = regexp.MustCompile(`\b[a-z0-9][a-z0-9_-]{0,58}[-_]1\b`)

// DockerNames returns the names that Docker Compose gives the container of a service.
func DockerNames(project, service string) []string {
	return []string{project + "-" + service + "-1", project + "_" + service + "_1"}
}

// linkDockerNames finds Docker's names for containers in the settings. A name of this project becomes an
// alias, so that it also works on an older box and in an export. A name of another project gets a note.
func (l *loader) linkDockerNames() {
	known := map[string]bool{}
	for _, c := range l.containers {
		for _, name := range append([]string{c.Name}, c.Aliases...) {
			known[strings.ToLower(name)] = true
		}
	}
	for _, c := range l.containers {
		for _, name := range dockerName.FindAllString(c.settingsText(), maxListItems) {
			if !known[name] {
				l.linkDockerName(name)
			}
			known[name] = true
		}
	}
}

func (l *loader) linkDockerName(name string) {
	var similar *container
	for _, c := range l.containers {
		if slices.Contains(slices.Concat(DockerNames(l.name, c.Name), DockerNames(l.options.Name, c.Name)), name) {
			c.Aliases = append(c.Aliases, name)
			return
		}
		if slices.ContainsFunc(DockerNames("", c.Name), func(suffix string) bool { return strings.HasSuffix(name, suffix) }) {
			similar = c
		}
	}
	if similar != nil && !l.secrets.hasSecret(name, nil) {
		l.AddNote(similar.at, "compose.note.docker-name", "host", name, "name", similar.Name)
	}
}

// settingsText returns everything in which a container may name another.
func (c *container) settingsText() string {
	texts := slices.Concat(c.Entrypoint, c.Args, c.HealthCheck.Test)
	for _, name := range slices.Sorted(maps.Keys(c.env)) {
		texts = append(texts, c.env[name].text)
	}
	for _, f := range c.Files {
		texts = append(texts, f.Content)
	}
	return strings.Join(texts, "\n")
}

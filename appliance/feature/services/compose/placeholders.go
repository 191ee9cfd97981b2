package compose

import (
	"maps"
	"slices"
	"strings"
)

// placeholder returns the text that stands for one of the box's variables until the program starts.
func (r rules) placeholder(name string) string {
	if r.omitsPlaceholders {
		return name
	}
	return "${" + name + "}"
}

// reportLiteralPlaceholders names the settings in which the box replaces a text that Docker leaves as it
// is, such as $${REDHEN_URL}, or '${REDHEN_URL}' in an env file. The stored settings do not show the
// difference, so it reads the files once more without placeholders.
func (l *loader) reportLiteralPlaceholders() {
	if len(l.Problems) > 0 || !slices.ContainsFunc(l.containers, l.hasPlaceholder) {
		return
	}
	r, o := l.rules, l.options
	r.omitsPlaceholders = true
	o.remembered = maps.Clone(o.remembered)
	for name, value := range o.remembered { // these were stored with their placeholders
		o.remembered[name] = strings.ReplaceAll(value, "${", "{")
	}
	literal := load(l.files, o, r)
	for _, c := range l.containers {
		if other := literal.container(c.Name); other != nil {
			l.reportPlaceholdersIn(c, other)
		}
	}
}

// reportPlaceholdersIn adds a note for each placeholder that is left in literal, which is the container c
// read without placeholders.
func (l *loader) reportPlaceholdersIn(c, literal *container) {
	report := func(at Position, key, text string) {
		for _, found := range l.placeholdersIn(text) {
			l.AddNote(at, "compose.note.placeholder", "text", found, "key", key, "name", c.Name)
		}
	}
	report(c.at, "entrypoint", strings.Join(literal.Entrypoint, " "))
	report(c.at, "command", strings.Join(literal.Args, " "))
	report(c.at, "healthcheck", strings.Join(literal.HealthCheck.Test, " "))
	for _, name := range slices.Sorted(maps.Keys(literal.env)) {
		report(literal.env[name].Position, name, literal.env[name].text)
	}
	// A program with the box's variables has asked for placeholders in all its files.
	for i, f := range literal.Files {
		if l.omitsBoxVariables && i < len(c.Files) && !c.Files[i].IsLiteral {
			report(c.at, f.Target, f.Content)
		}
	}
}

// hasPlaceholder reports whether any setting of a container has a placeholder for a variable of the box.
func (l *loader) hasPlaceholder(c *container) bool {
	for _, text := range c.settings() {
		if len(l.placeholdersIn(text)) > 0 {
			return true
		}
	}
	return false
}

// placeholdersIn returns the placeholders in a text that the box replaces with its variables.
func (l *loader) placeholdersIn(text string) (found []string) {
	names := boxVariables
	if !l.omitsBoxVariables {
		names = slices.Concat(names, bucketVariables)
	}
	for _, name := range names {
		if strings.Contains(text, l.placeholder(name)) {
			found = append(found, l.placeholder(name))
		}
	}
	return found
}

package compose

import (
	"path"
	"slices"
)

// definitionSections are the top-level keys whose entries an included file contributes.
var definitionSections = []string{"services", "volumes", "networks", "secrets", "configs"}

// importIncludes returns a document with the definitions of the files that it includes. As in Docker
// Compose, the document overrides them, and an earlier file overrides a later one.
func (l *loader) importIncludes(document *node, depth int) *node {
	list := document.field("include")
	if list == nil || list.tag == "!reset" {
		return document
	}
	for _, item := range l.list(list) {
		project := l.include(item, depth)
		for _, key := range definitionSections {
			if imported := project.field(key); imported != nil {
				document = l.importSection(document, imported)
			}
		}
	}
	return document
}

// importSection returns a document with the entries of an included section after its own.
func (l *loader) importSection(document, imported *node) *node {
	own := document.field(imported.key)
	fields := slices.DeleteFunc(slices.Clone(document.items), func(f *node) bool { return f == own })
	entries := slices.Clone(l.mapping(own))
	if !l.spend(&l.valuesLeft, len(entries), imported.Position) {
		return document
	}
	index := map[string]int{}
	for i, entry := range entries {
		index[entry.key] = i
	}
	for _, entry := range l.mapping(imported) {
		i, exists := index[entry.key]
		switch {
		case !exists:
			entries = append(entries, entry)
		case imported.key == "services":
			entries[i] = l.merge(entry, l.normalize(entries[i]))
		default:
			entries[i] = l.merge(entry, entries[i])
		}
	}
	return document.withItems(kindMapping, append(fields, imported.withItems(kindMapping, entries...))...)
}

// define adds the entries of a top-level section under the former rules. Two files may declare the same
// volume or network, and the first declaration counts.
func (l *loader) define(section *node) {
	isDefined := map[string]bool{}
	for _, n := range l.definitions[section.key] {
		isDefined[n.key] = true
	}
	for _, n := range l.mapping(section) {
		if isDefined[n.key] && section.key != "volumes" && section.key != "networks" {
			l.AddProblem(n.Position, "compose.problem.twice", "key", keyName(n))
		} else {
			l.definitions[section.key] = append(l.definitions[section.key], n)
		}
	}
}

// include returns the project that an item of the key "include" names, or nil.
func (l *loader) include(item *node, depth int) *node {
	var paths, envFiles []*node
	var dir *node
	if item.kind == kindMapping {
		l.readKeys(item, keys{
			"path":              func(n *node) { paths = oneOrMany(n) },
			"env_file":          func(n *node) { envFiles = oneOrMany(n) },
			"project_directory": func(n *node) { dir = n },
		})
	} else {
		paths = []*node{item}
	}
	if len(paths) == 0 {
		l.rejectValue(item)
		return nil
	}
	if depth >= maxNesting {
		l.reject(item, "compose.problem.cycle")
		return nil
	}
	return l.includeProject(paths, dir, envFiles, depth+1)
}

func oneOrMany(n *node) []*node {
	if n.kind == kindList {
		return n.items
	}
	return []*node{n}
}

func (l *loader) includeProject(paths []*node, dirValue *node, envFiles []*node, depth int) *node {
	var names []string
	for _, n := range paths {
		name, isInside := l.resolvePath(n.scope.dir, l.text(n))
		if !isInside {
			l.reject(n, "compose.problem.outside")
			return nil
		}
		names = append(names, name)
	}
	dir, isInside := path.Dir(names[0]), true
	if dirValue != nil {
		dir, isInside = l.resolvePath(dirValue.scope.dir, l.text(dirValue))
	}
	if !isInside {
		l.reject(dirValue, "compose.problem.outside")
		return nil
	}
	inner := l.newScope(dir, envFiles, paths[0].scope)
	project := l.loadFiles(paths[0], names, inner, depth)
	if services := project.field("services"); l.isDocker && services != nil {
		for _, service := range services.items {
			deferVariables(service.field("environment"), paths[0].scope)
		}
	}
	return project
}

// deferVariables lets the including project supply the variables without a value. Docker Compose takes
// them from the included project only if they are in a list. The mapping must come from [withoutTags],
// which has made a copy.
func deferVariables(environment *node, outer *scope) {
	if environment == nil || environment.kind != kindMapping || environment.isPairList {
		return
	}
	for i, v := range environment.items {
		if v.kind == kindNull {
			environment.items[i] = v.withKey(v.key)
			environment.items[i].scope = outer
		}
	}
}

package compose

import (
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"redhen/raftnode/fsm/circlestate"
)

// maxNesting limits a chain of include or extends, and thereby ends a cycle.
const maxNesting = 8

// DefaultNames returns the names under which Docker Compose looks for a file, in its order.
func DefaultNames() []string {
	return []string{"compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"}
}

// loader holds the state of [Load].
type loader struct {
	*Project
	rules
	files   Files
	options Options
	// definitions has the top-level services, volumes, networks, secrets and configs of all files.
	definitions map[string][]*node
	// loosePaths has the path that each file stands for which was uploaded without its folder.
	loosePaths map[string]string
	// settingBytes is the size of the files whose content has become a setting.
	settingBytes int

	rootScope *scope // nil until the project's .env file has been read
	// declaredName and boxVariablesChoice are the values of two top-level keys, or zero.
	declaredName       string
	boxVariablesChoice *node
	usesProjectName    bool

	marksLeft, valuesLeft, bytesLeft, workLeft, readsLeft int
	isExhausted                                           bool
}

// load reads a project under one set of rules.
func load(files Files, o Options, r rules) *loader {
	l := &loader{
		Project: &Project{
			variables: map[string]string{},
			isMarked:  map[string]bool{},
			secrets:   secretFinder{identities: map[string]bool{}},
			installed: o.Installed,
		},
		rules:       r,
		files:       files,
		options:     o,
		definitions: map[string][]*node{},
		loosePaths:  map[string]string{},
		marksLeft:   maxValues,
		valuesLeft:  maxValues,
		bytesLeft:   maxTextBytes,
		workLeft:    maxInterpolationWork,
		readsLeft:   maxReads,
	}
	for _, name := range o.SecretVariables {
		l.isMarked[name] = true
	}
	if o.Installed != nil {
		l.recall(o.Installed.Placeholders)
	}
	root := &node{scope: &scope{dir: "."}}
	if len(o.ComposeFiles) > 0 {
		root.scope.dir = path.Dir(o.ComposeFiles[0])
	}
	var envFiles []*node
	if info, _ := files.Stat(".env"); info.IsLoose { // it is meant for the compose file, in whichever folder that is
		envFiles = nameEnvFile(".env")
	}
	s := l.newScope(root.scope.dir, envFiles, root.scope)
	l.rootScope = s
	if name := l.chosenProjectName(); name != "" && l.isDocker {
		l.variables[projectNameVariable] = name
	}
	names := l.composeFiles(s)
	if len(names) == 0 {
		l.AddProblem(Position{}, "compose.problem.no-file")
		return l
	}
	l.File = Shorten(names[0])
	l.loadFiles(root, names, s, 0)
	l.reportUnusedOverrides(names)
	if !l.isExhausted {
		l.readServices(s)
	}
	l.reportUnusedVariables()
	return l
}

// reportUnusedVariables names the variables that the user has set in vain. After a problem, some
// files may not have been read.
func (l *loader) reportUnusedVariables() {
	for _, name := range slices.Sorted(maps.Keys(l.options.Variables)) {
		if _, isUsed := l.variables[name]; !isUsed && len(l.Problems) == 0 {
			l.AddNote(Position{}, "compose.note.unused-variable", "name", name)
		}
	}
}

// recall takes over which variables of the installed program are secret, and the passwords in its
// commands.
func (l *loader) recall(placeholders []circlestate.Variable) {
	for _, v := range placeholders {
		if name, ok := strings.CutPrefix(v.Name, markedPrefix); ok && v.Value != "" {
			l.isMarked[name] = true
		} else if v.IsSecret && !strings.HasPrefix(v.Name, RememberedPrefix) {
			l.secrets.learnSecret(v.Value)
		}
	}
}

// spend takes an amount from one of the loader's limits, and reports whether all limits still hold.
func (l *loader) spend(left *int, amount int, at Position) bool {
	*left -= amount
	if *left < 0 {
		l.exhaust(at)
	}
	return !l.isExhausted
}

func (l *loader) exhaust(at Position) {
	if !l.isExhausted {
		l.AddProblem(at, "compose.problem.too-complex")
	}
	l.isExhausted = true
}

// composeFiles returns the names of the compose file and its overrides.
func (l *loader) composeFiles(s *scope) []string {
	if len(l.options.ComposeFiles) > 0 {
		return l.options.ComposeFiles
	}
	if names := s.listedFiles(); len(names) > 0 {
		return names
	}
	return DefaultFiles(l.files, ".")
}

// listedFiles returns the files that the variable COMPOSE_FILE names.
func (s *scope) listedFiles() []string {
	return strings.FieldsFunc(s.variables["COMPOSE_FILE"], func(r rune) bool { return r == ':' || r == ';' })
}

// reportUnusedOverrides names the files that a plain "docker compose up" applies to the first of the
// given files, but that are not among them.
func (l *loader) reportUnusedOverrides(names []string) {
	var usual []string
	for _, name := range l.rootScope.listedFiles() {
		usual = append(usual, path.Join(l.rootScope.dir, name))
	}
	if usual == nil {
		for _, name := range DefaultNames() {
			usual = append(usual, path.Join(l.rootScope.dir, name))
		}
	}
	if !slices.Contains(usual, path.Clean(names[0])) {
		return
	}
	isListed := len(l.rootScope.listedFiles()) > 0
	for _, name := range usual {
		if !isListed {
			name = path.Join(path.Dir(name), strings.Replace(path.Base(name), ".", ".override.", 1))
		}
		isUsed := slices.ContainsFunc(names, func(used string) bool { return path.Clean(used) == name })
		if !isUsed && fs.ValidPath(name) && l.exists(name) {
			l.AddNote(Position{}, "compose.note.override", "file", name)
		}
	}
}

// DefaultFiles returns the compose file and the override that Docker Compose would find in a folder.
func DefaultFiles(files Files, dir string) (found []string) {
	for _, infix := range []string{".", ".override."} {
		for _, name := range DefaultNames() {
			name = path.Join(dir, strings.Replace(name, ".", infix, 1))
			if _, exists := files.Stat(name); exists {
				found = append(found, name)
				break
			}
		}
		if found == nil {
			return nil
		}
	}
	return found
}

func (l *loader) exists(name string) bool {
	_, exists := l.files.Stat(name)
	return exists
}

// outsidePath matches absolute paths, home folders, Windows drives, and the addresses of remote files.
var outsidePath = regexp.MustCompile(`^([/~]|[A-Za-z][A-Za-z0-9+.-]*:|git@)`)

// resolvePath returns the name in the upload that a path stands for. It reports false for a path that
// leads elsewhere. A browser uploads files without their folders, so such a file stands in for a
// missing one of the same name.
func (l *loader) resolvePath(dir, typed string) (name string, isInside bool) {
	typed = strings.ReplaceAll(typed, `\`, "/")
	name = path.Join(dir, typed)
	if outsidePath.MatchString(typed) || !fs.ValidPath(name) {
		return path.Clean(typed), false
	}
	if l.exists(name) {
		return name, true
	}
	if loose, _ := l.files.Stat(path.Base(name)); loose.IsLoose {
		return path.Base(name), true
	}
	return name, true
}

// resolveForContainer is like resolvePath for a path that gives a container data or settings. It reports
// a problem if one uploaded file would stand in for two paths, such as db/.env and web/.env.
func (l *loader) resolveForContainer(at *node, typed string) (name string, isInside bool) {
	name, isInside = l.resolvePath(at.scope.dir, typed)
	if !isInside {
		return name, false
	}
	if info, _ := l.files.Stat(name); !info.IsLoose {
		return name, true
	}
	wanted := path.Join(at.scope.dir, strings.ReplaceAll(typed, `\`, "/"))
	if earlier, isTaken := l.loosePaths[name]; !isTaken {
		l.loosePaths[name] = wanted
	} else if earlier != wanted {
		l.AddProblem(at.Position, "compose.problem.same-name", "file", name, "first", earlier, "second", wanted)
	}
	return name, true
}

// read returns an uploaded file, or reports at the value that names it why that is impossible.
func (l *loader) read(at *node, dir, typed string) (name string, content []byte, ok bool) {
	name, isInside := l.resolvePath(dir, typed)
	if !isInside {
		l.reject(at, "compose.problem.outside")
		return name, nil, false
	}
	info, exists := l.files.Stat(name)
	switch {
	case !exists:
		l.reject(at, "compose.problem.missing-file", "file", name)
	case !info.Mode.IsRegular():
		l.reject(at, "compose.problem.not-a-file", "file", name)
	case info.Size > MaxFileBytes:
		l.AddProblem(Position{File: name}, "compose.problem.too-large")
	case l.spend(&l.readsLeft, 1, at.Position) && l.spend(&l.bytesLeft, int(info.Size), at.Position):
		content, err := l.files.ReadFile(name)
		if err != nil {
			l.AddProblem(Position{File: name}, "compose.problem.unreadable")
		}
		return name, content, err == nil
	}
	return name, nil, false
}

// newScope returns the scope of a project in a folder. Without envFiles, its variables come from the
// folder's .env file. Those of the outer scope take precedence.
func (l *loader) newScope(dir string, envFiles []*node, outer *scope) *scope {
	s := &scope{dir: dir, variables: map[string]string{}, hasEnvFile: outer.hasEnvFile}
	if name := path.Join(dir, ".env"); envFiles == nil && fs.ValidPath(name) && l.exists(name) {
		envFiles = nameEnvFile(name)
	}
	for _, n := range envFiles {
		if name, content, ok := l.read(n, n.scope.dir, l.text(n)); ok {
			s.hasEnvFile = true
			l.parseEnvFile(name, decodeText(content), &scope{variables: outer.variables, hasEnvFile: true}, s.variables)
		}
	}
	maps.Copy(s.variables, outer.variables)
	return s
}

// nameEnvFile returns a list with the name of an uploaded file.
func nameEnvFile(name string) []*node {
	return []*node{{kind: kindScalar, text: name, scope: &scope{dir: "."}}}
}

// loadFiles returns a compose file merged with its overrides, or nil. Under Docker's rules, each file
// is first merged with what it includes. Under the former rules, the overrides apply first, so they can
// change the list of included files but not their content.
func (l *loader) loadFiles(at *node, names []string, s *scope, depth int) *node {
	var merged *node
	for _, name := range names {
		for _, document := range l.readDocuments(at, ".", name, s) {
			if l.isDocker {
				document = l.importIncludes(document, depth)
			}
			merged = l.merge(merged, l.resolveServices(document, depth))
		}
	}
	if merged == nil {
		return nil
	}
	merged = withoutTags(merged)
	readElsewhere := func(*node) {}
	known := keys{"include": readElsewhere, "x-redhen": l.readExtension}.
		with(strings.Join(definitionSections, " "), readElsewhere).
		with("version name", l.noEffect).
		with("models jobs", l.refuse("compose.problem.unsupported"))
	if depth == 0 {
		known.with(strings.Join(definitionSections, " "), func(n *node) { l.definitions[n.key] = l.mapping(n) })
		known["name"] = l.readName
		known[BoxVariablesKey] = func(n *node) { l.boxVariablesChoice = n }
	}
	if !l.isDocker {
		known.with(strings.Join(definitionSections, " "), l.define)
		known["include"] = func(n *node) {
			for _, item := range l.list(n) {
				l.include(item, depth)
			}
		}
	}
	l.readKeys(merged, known)
	return merged
}

// readName takes note of the project's name, and asks for the variables in it that may stay empty.
func (l *loader) readName(n *node) {
	l.declaredName = n.text
	for _, q := range n.unset {
		q.IsRequired = false
		l.ask(q)
	}
}

func (l *loader) readDocuments(at *node, dir, typed string, s *scope) (documents []*node) {
	name, content, ok := l.read(at, dir, typed)
	if !ok {
		return nil
	}
	for _, document := range l.parse(name, decodeText(content), s) {
		if document.kind == kindMapping {
			documents = append(documents, document)
		} else if document.kind != kindNull {
			l.AddProblem(document.Position, "compose.problem.not-compose")
		}
	}
	return documents
}

// definition returns an entry of a top-level section, or nil.
func (l *loader) definition(section, name string) *node {
	return (&node{kind: kindMapping, items: l.definitions[section]}).field(name)
}

// resolveServices returns a document whose services are normalized, and have what they extend.
func (l *loader) resolveServices(document *node, depth int) *node {
	services := document.field("services")
	if services == nil || services.kind != kindMapping {
		return document
	}
	resolved := services.withItems(kindMapping)
	for _, service := range services.items {
		resolved.items = append(resolved.items, l.extend(service, services, depth))
	}
	fields := slices.Clone(document.items)
	fields[slices.Index(fields, services)] = resolved
	return document.withItems(kindMapping, fields...)
}

// extend returns a service merged into the one that it extends. Its siblings are in services.
func (l *loader) extend(service, services *node, depth int) *node {
	if !l.spend(&l.valuesLeft, len(service.items), service.Position) {
		return service
	}
	if service.tag == "!reset" { // any value may follow the tag, and Docker's manual writes null
		service = service.withItems(kindMapping)
	}
	service = l.normalize(service)
	extends := service.field("extends")
	if extends == nil {
		return service
	}
	service.items = slices.DeleteFunc(service.items, func(f *node) bool { return f == extends })
	if depth >= maxNesting {
		l.reject(extends, "compose.problem.cycle")
		return service
	}
	name := extends
	if extends.kind == kindMapping {
		name = extends.field("service")
		l.readKeys(extends, keys{"service": func(*node) {}, "file": func(n *node) { services = l.readServicesOf(n) }})
	}
	base := services.field(l.text(name))
	if base == nil {
		if services != nil { // otherwise the file has a problem
			l.reject(extends, "compose.problem.undefined", "name", l.text(name), "section", "services")
		}
		return service
	}
	base = l.extend(base, services, depth+1)
	if l.isDocker { // the tags of a service do not apply to those that extend it
		base = withoutTags(base)
	}
	return l.merge(base, service)
}

// readServicesOf returns the services of the file that extends names. They use the variables of the
// extending file, and the paths of their own folder.
func (l *loader) readServicesOf(file *node) (services *node) {
	s := *file.scope
	name, _ := l.resolvePath(s.dir, l.text(file))
	s.dir = path.Dir(name)
	for _, document := range l.readDocuments(file, file.scope.dir, l.text(file), &s) {
		services = l.merge(l.merge(services, document.withItems(kindMapping)), document.field("services"))
	}
	return services
}

// readExtension reads the choices that the Compose specification has no keys for.
func (l *loader) readExtension(n *node) {
	l.readKeys(n, keys{
		"web":    func(n *node) { l.extension.Web = l.text(n) },
		"port":   func(n *node) { l.extension.Port = l.number(n, maxPort) },
		"memory": func(n *node) { l.extension.MemoryMiB = l.mebibytes(n) },
		"disk":   func(n *node) { l.extension.DiskMiB = l.mebibytes(n) },
	})
}

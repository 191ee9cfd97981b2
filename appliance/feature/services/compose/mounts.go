package compose

import (
	"cmp"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"redhen/raftnode/fsm/circlestate"
)

// maxSettingBytes limits the files of a project whose content becomes a setting. Larger ones become
// data.
const maxSettingBytes = circlestate.MaxProgramSize / 2

type sourceKind int

const (
	sourceVolume    sourceKind = iota // a named volume
	sourceInside                      // a path in the project's folder
	sourceOutside                     // a path elsewhere on the user's machine
	sourceAnonymous                   // a volume of one container
)

// source identifies what a mount shows. Mounts with the same source share a data folder.
type source struct {
	kind sourceKind
	name string
}

// mount is a mount whose data folder has no name yet.
type mount struct {
	circlestate.Mount
	at     Position
	source source
	// upload describes the uploaded file or folder at the source, if isUploaded is set.
	upload     FileInfo
	isUploaded bool
	// definition is the top-level entry of a named volume.
	definition *node
}

var (
	windowsDrive = regexp.MustCompile(`^[A-Za-z]:[\\/][^:]*:`)
	// settingsFileName matches the names of files without which a program would not work as intended.
	settingsFileName = regexp.MustCompile(`(?i)\.(cfg|cnf|conf|crt|css|env|hcl|html|ini|js|json|key|pem|php|properties|py|rb|sh|sql|` +
		`template|toml|txt|xml|ya?ml)$|(^|/)Caddyfile$`)
	databaseFileName = regexp.MustCompile(`(?i)[^/]\.(db|sqlite3?|log)$`)
	mountOption      = regexp.MustCompile(`^(rw|ro|z|Z|U|nocopy|cached|delegated|consistent|r?(shared|slave|private))$`)
	bindFlags        = regexp.MustCompile(`^(rw,)?r?bind(,rw)?$`)
)

func (l *loader) storageKeys(c *container) keys {
	each := func(read func(*container, *node)) func(*node) {
		return func(n *node) {
			for _, item := range l.shortList(n) {
				read(c, item)
			}
		}
	}
	return keys{
		"volumes":      each(l.readMount),
		"tmpfs":        each(l.readTmpfs),
		"volumes_from": func(n *node) { c.volumesFrom = l.shortList(n) },
		"shm_size":     func(n *node) { c.ShmMiB = l.mebibytes(n) },
		"read_only":    func(n *node) { c.IsRootReadOnly = l.boolean(n) },
	}.with("secrets configs", each(l.readFileReference))
}

// mountSpec is an item of a service's volumes, in either syntax.
type mountSpec struct {
	at                        *node // the value that names the source
	kind, from, target, below string
	isReadOnly                bool
	tmpfsMiB                  int
}

func (l *loader) readMount(c *container, item *node) {
	var spec mountSpec
	if item.kind == kindMapping {
		spec = l.longMount(item)
	} else {
		spec = l.shortMount(item)
	}
	device := l.boundPath(l.definition("volumes", spec.from).field("driver_opts"))
	if spec.kind == "volume" && device != nil {
		spec.kind = "bind"
		spec.at = device
		spec.from = path.Join(l.text(device), spec.below)
	}
	if spec.kind == "bind" && l.isSystemMount(spec) {
		return
	}
	target, ok := cleanTarget(spec.target)
	if !ok || spec.below != "" && !fs.ValidPath(spec.below) {
		l.reject(item, "compose.problem.target")
		return
	}
	c.unmount(target)
	m := mount{at: item.Position}
	m.Target = target
	m.IsReadOnly = spec.isReadOnly
	switch {
	case spec.kind == "tmpfs":
		c.Tmpfs = append(c.Tmpfs, circlestate.Tmpfs{Target: target, SizeMiB: spec.tmpfsMiB})
	case spec.kind == "bind" && spec.from != "":
		l.addBindMount(c, m, spec)
	case spec.kind == "bind":
		l.rejectValue(spec.at)
	case spec.kind != "volume":
		l.AddProblem(item.Position, "compose.problem.unsupported", "key", "type: "+spec.kind)
	case spec.from == "":
		c.mounts = append(c.mounts, anonymousMount(c, m))
	case l.definition("volumes", spec.from) == nil:
		l.reject(spec.at, "compose.problem.undefined", "name", spec.from, "section", "volumes")
	default:
		m.source = source{sourceVolume, spec.from}
		m.definition = l.definition("volumes", spec.from)
		m.Subpath = strings.TrimPrefix(path.Clean("/"+spec.below), "/")
		c.mounts = append(c.mounts, m)
	}
}

// boundPath returns the path that a named volume shows, if its driver options describe a plain bind
// mount. Otherwise it returns nil.
func (l *loader) boundPath(options *node) *node {
	flags := options.field("o")
	if flags == nil || !bindFlags.MatchString(l.text(flags)) {
		return nil
	}
	return options.field("device")
}

// readDriverOptions refuses all options of a volume except those of a bind mount.
func (l *loader) readDriverOptions(n *node) {
	if l.boundPath(n) == nil {
		l.refuse("compose.problem.volume-driver")(n)
		return
	}
	l.readKeys(n, keys{}.with("type o device", func(*node) {})) // the kernel ignores the type of a bind mount
}

func anonymousMount(c *container, m mount) mount {
	m.source = source{sourceAnonymous, c.Name + ":" + m.Target}
	return m
}

// unmount removes what an earlier entry has mounted at a target, so that an override replaces it.
func (c *container) unmount(target string) {
	c.mounts = slices.DeleteFunc(c.mounts, func(m mount) bool { return m.Target == target })
	c.Files = slices.DeleteFunc(c.Files, func(f circlestate.File) bool { return f.Target == target })
	c.Tmpfs = slices.DeleteFunc(c.Tmpfs, func(t circlestate.Tmpfs) bool { return t.Target == target })
}

// shortMount parses [SOURCE:]TARGET[:OPTIONS].
func (l *loader) shortMount(item *node) mountSpec {
	text := l.text(item)
	if windowsDrive.MatchString(text) {
		text = "/" + text[:1] + text[2:]
	}
	spec := mountSpec{at: item, kind: "volume"}
	parts := strings.SplitN(text, ":", 3)
	if len(parts) == 1 {
		spec.target = text
		return spec
	}
	spec.from, spec.target = parts[0], parts[1]
	if spec.from == "" || strings.ContainsAny(spec.from[:1], `./~\`) {
		spec.kind = "bind"
	}
	if len(parts) == 3 {
		for option := range strings.SplitSeq(parts[2], ",") {
			spec.isReadOnly = spec.isReadOnly || option == "ro"
			if !mountOption.MatchString(option) {
				l.rejectValue(item)
			} else if option != "ro" && option != "rw" {
				l.AddNote(item.Position, "compose.note.no-effect", "key", ":"+option)
			}
		}
	}
	return spec
}

func (l *loader) longMount(item *node) mountSpec {
	spec := mountSpec{at: cmp.Or(item.field("source"), item), kind: "volume"}
	volume := keys{"subpath": func(n *node) { spec.below = l.text(n) }}.with("labels nocopy", l.noEffect)
	tmpfs := keys{"size": func(n *node) { spec.tmpfsMiB = l.mebibytes(n) }, "mode": l.noEffect}
	l.readKeys(item, keys{
		"type":      func(n *node) { spec.kind = l.text(n) },
		"source":    func(n *node) { spec.from = l.text(n) },
		"target":    func(n *node) { spec.target = l.text(n) },
		"read_only": func(n *node) { spec.isReadOnly = l.boolean(n) },
		"volume":    func(n *node) { l.readKeys(n, volume) },
		"tmpfs":     func(n *node) { l.readKeys(n, tmpfs) },
		"image":     l.refuse("compose.problem.unsupported"),
	}.with("bind consistency", l.noEffect))
	return spec
}

// isSystemMount reports a bind mount of a part of the machine's own system, which is no data.
func (l *loader) isSystemMount(spec mountSpec) bool {
	from := path.Clean(spec.from)
	switch base := path.Base(from); {
	case base == "docker.sock" || base == "podman.sock" || base == "containerd.sock" || strings.HasSuffix(from, "docker_engine"):
		l.AddProblem(spec.at.Position, "compose.problem.socket")
	case isWithin(from, "/etc/localtime", "/etc/timezone", "/usr/share/zoneinfo"):
		l.AddNote(spec.at.Position, "compose.note.time-zone", "path", from)
	case isWithin(from, "/run/media"):
		return false
	case from == "/" || from == "/etc" || from == "/var/log" || isWithin(from, "/dev", "/proc", "/sys", "/run", "/var/run", "/boot",
		"/lib", "/bin", "/usr/bin", "/usr/lib", "/var/lib/docker", "/etc/passwd", "/etc/group", "/etc/shadow", "/etc/hosts",
		"/etc/machine-id", "/etc/os-release", "/etc/ssl"):
		l.reject(spec.at, "compose.problem.system-path", "path", from)
	default:
		return false
	}
	return true
}

func (l *loader) addBindMount(c *container, m mount, spec mountSpec) {
	name, isInside := l.resolveForContainer(spec.at, spec.from)
	m.source = source{sourceOutside, name}
	if isInside {
		m.source.kind = sourceInside
		m.upload, m.isUploaded = l.files.Stat(name)
	}
	switch {
	case m.isUploaded && m.upload.Mode.IsRegular():
		l.addFileMount(c, m, spec.at)
		return
	case m.isUploaded && !m.upload.Mode.IsDir():
		l.reject(spec.at, "compose.problem.not-a-file", "file", name)
		return
	case m.isUploaded: // a folder
	case l.keepInstalledFile(c, m):
		return
	case isSettingsFile(name) && isSettingsFile(m.Target):
		l.read(spec.at, spec.at.scope.dir, spec.from) // reports why the file is not there
		return
	default:
		m.IsFile = databaseFileName.MatchString(name) && databaseFileName.MatchString(m.Target)
	}
	c.mounts = append(c.mounts, m)
}

func isSettingsFile(name string) bool { return settingsFileName.MatchString(name) }

// addFileMount mounts an uploaded file. A small text that the program cannot change is a setting, so
// that an update replaces it. Any other file is data.
func (l *loader) addFileMount(c *container, m mount, at *node) {
	if m.IsReadOnly && m.upload.Size <= int64(maxSettingBytes-l.settingBytes) {
		_, content, ok := l.read(at, ".", m.source.name)
		if ok && isText(content) {
			l.settingBytes += len(content)
			mode := uint32(0o444 | m.upload.Mode&0o111)
			if m.upload.IsLoose && strings.HasPrefix(string(content), "#!") { // a browser sends no permissions
				mode = 0o555
			}
			c.Files = append(c.Files, circlestate.File{Target: m.Target, Content: string(content), Mode: mode, IsLiteral: l.omitsBoxVariables})
			return
		}
	}
	m.IsFile = true
	c.mounts = append(c.mounts, m)
}

func isText(content []byte) bool { return utf8.Valid(content) && !slices.Contains(content, 0) }

// keepInstalledFile gives a container the file that it already has at a mount's target, so that an
// update need not upload that file again. It reports whether there is one.
func (l *loader) keepInstalledFile(c *container, m mount) bool {
	old := installedContainer(l.installed, c.Name)
	if i := slices.IndexFunc(old.Files, func(f circlestate.File) bool { return f.Target == m.Target }); i >= 0 {
		l.AddNote(m.at, "compose.note.file-kept", "path", m.Target)
		l.settingBytes += len(old.Files[i].Content)
		c.Files = append(c.Files, old.Files[i])
		return true
	}
	m.IsFile = slices.ContainsFunc(old.Mounts, func(o circlestate.Mount) bool { return o.Target == m.Target && o.IsFile })
	if m.IsFile {
		c.mounts = append(c.mounts, m)
	}
	return m.IsFile
}

// readTmpfs parses TARGET[:OPTIONS].
func (l *loader) readTmpfs(c *container, item *node) {
	text, options, _ := strings.Cut(l.text(item), ":")
	target, ok := cleanTarget(text)
	if !ok && target != "/dev/shm" {
		l.reject(item, "compose.problem.target")
		return
	}
	t := circlestate.Tmpfs{Target: target}
	for _, option := range strings.FieldsFunc(options, func(r rune) bool { return r == ',' }) {
		size, isValid := parseMiB(strings.TrimPrefix(option, "size="))
		if isValid {
			t.SizeMiB = size
		} else {
			l.AddNote(item.Position, "compose.note.no-effect", "key", option)
		}
	}
	if target == "/dev/shm" {
		c.ShmMiB = t.SizeMiB
		return
	}
	c.unmount(target)
	c.Tmpfs = append(c.Tmpfs, t)
}

// shareVolumes resolves an item of volumes_from, which is SERVICE[:ro].
func (l *loader) shareVolumes(c *container, item *node) {
	name, mode, _ := strings.Cut(l.text(item), ":")
	other := l.container(name)
	if other == nil || other == c {
		l.reject(item, "compose.problem.undefined", "name", name, "section", "services")
		return
	}
	c.sharesVolumesOf = append(c.sharesVolumesOf, sharedVolumes{other, mode == "ro"})
	c.dependencies = append(c.dependencies, dependency{Dependency: circlestate.Dependency{Container: name}, at: item})
}

// readFileReference reads an item of a service's secrets or configs.
func (l *loader) readFileReference(c *container, item *node) {
	section, name := item.key, item
	f := circlestate.File{IsSecret: section == "secrets", IsLiteral: l.omitsBoxVariables}
	if item.kind == kindMapping {
		l.readKeys(item, keys{
			"source": func(n *node) { name = n },
			"target": func(n *node) { f.Target = l.text(n) },
			"uid":    func(n *node) { f.UID = uint16(l.number(n, 1<<16-1)) },
			"gid":    func(n *node) { f.GID = uint16(l.number(n, 1<<16-1)) },
			"mode":   func(n *node) { f.Mode = l.fileMode(n) },
		})
	}
	f.Target = cmp.Or(f.Target, l.text(name))
	if !path.IsAbs(f.Target) && f.IsSecret {
		f.Target = "/run/secrets/" + f.Target
	}
	target, isValid := cleanTarget("/" + f.Target)
	definition := l.definition(section, name.text)
	switch {
	case definition == nil:
		l.reject(name, "compose.problem.undefined", "name", name.text, "section", section)
	case !isValid:
		l.reject(item, "compose.problem.target")
	default:
		f.Target = target
		c.unmount(target)
		l.addDefinedFile(c, f, definition)
	}
}

// fileMode parses permissions. As in Docker Compose, a number without a leading zero is decimal unless
// it is quoted.
func (l *loader) fileMode(n *node) uint32 {
	text, base := strings.TrimPrefix(l.text(n), "0o"), 8
	if n.tag == "!!int" && !strings.HasPrefix(n.text, "0") {
		base = 10
	}
	mode, err := strconv.ParseUint(text, base, 9)
	if err != nil {
		l.rejectValue(n)
	}
	return uint32(mode)
}

// addDefinedFile gives a container a file with the content of a top-level secret or config.
func (l *loader) addDefinedFile(c *container, f circlestate.File, definition *node) {
	file, variable, content := definition.field("file"), definition.field("environment"), definition.field("content")
	switch {
	case file != nil:
		name, isInside := l.resolveForContainer(file, l.text(file))
		m := mount{at: file.Position}
		m.Target = f.Target
		if (!isInside || !l.exists(name)) && l.keepInstalledFile(c, m) {
			return
		}
		_, bytes, _ := l.read(file, file.scope.dir, file.text)
		f.Content = string(bytes)
	case variable != nil:
		value, isSet := l.lookup(variable.scope, l.text(variable), true)
		if !isSet {
			l.ask(Question{Position: variable.Position, Variable: Shorten(variable.text), IsRequired: true, IsSecret: f.IsSecret})
		}
		f.Content = value
		f.IsLiteral = f.IsLiteral && !hasBoxVariable(value)
	case content != nil:
		f.Content = l.text(content)
		f.IsSecret = len(content.secrets) > 0
		f.IsLiteral = f.IsLiteral && !content.usesBoxVariable
	case definition.field("external") == nil:
		l.rejectValue(definition)
	}
	l.settingBytes += len(f.Content)
	if l.settingBytes > 2*maxSettingBytes || !isText([]byte(f.Content)) {
		l.AddProblem(definition.Position, "compose.problem.file-content", "name", definition.key)
		return
	}
	if f.IsSecret {
		l.secrets.learnSecret(strings.TrimSpace(f.Content))
	}
	c.Files = append(c.Files, f)
}

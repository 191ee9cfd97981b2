package compose

import (
	"cmp"
	"maps"
	"math"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/mattn/go-shellwords"

	"redhen/appliance/feature/services/settingtext"
	"redhen/raftnode/fsm/circlestate"
)

// container is a service of a compose file. The embedded settings lack Image, Env and Mounts, and
// still have passwords in their commands.
type container struct {
	circlestate.Container
	at, imageAt, restartAt Position

	env             map[string]*node
	mounts          []mount
	volumesFrom     []*node
	sharesVolumesOf []sharedVolumes // volumesFrom, once it is resolved
	dependencies    []dependency
	links           []*node
	ports           []port
	commandSecrets  []string // the values of the secret variables in its commands
	memoryMiB       int
	pullPolicy      string

	route *route // nil unless Traefik sent visitors to the container
	// isBehindProxy says that another reverse proxy may have done so.
	isBehindProxy bool
}

// sharedVolumes is an entry of volumes_from.
type sharedVolumes struct {
	owner      *container
	isReadOnly bool
}

// dependency is an entry of depends_on.
type dependency struct {
	circlestate.Dependency
	at         *node
	isOptional bool
}

var (
	hostName = regexp.MustCompile(`^[a-zA-Z0-9_][a-zA-Z0-9_.-]{0,62}$`)
	envName  = regexp.MustCompile(`^[^\s=\pC\pZ\x{fffd}]+$`)
)

// readServices reads the services that the active profiles select.
func (l *loader) readServices(s *scope) {
	profiles, _ := l.lookup(s, "COMPOSE_PROFILES", false)
	var active []*node
	for _, n := range l.definitions["services"] {
		if l.isActive(n, strings.Split(strings.ReplaceAll(profiles, " ", ""), ",")) {
			active = append(active, n)
		}
	}
	most := circlestate.ContainerLimit(l.options.FormatLevel)
	if len(active) > most && len(active) <= circlestate.MaxProgramContainers {
		l.AddProblem(active[most].Position, "compose.problem.too-many-outdated", "n", len(active), "most", most)
	} else if len(active) > most {
		l.AddProblem(active[most].Position, "compose.problem.too-many", "n", len(active), "most", most)
	} else if len(active) == 0 && len(l.Problems) == 0 {
		l.AddProblem(Position{File: l.File}, "compose.problem.no-services")
	}
	// The containers beyond the limit are read too, so that the user can choose which to remove.
	for _, n := range active[:min(len(active), 2*circlestate.MaxProgramContainers)] {
		l.containers = append(l.containers, l.readService(n))
	}
	l.readDefinitions()
	for _, c := range l.containers {
		l.linkContainer(c)
	}
	l.checkNames()
	l.checkOrder()
}

func (l *loader) isActive(service *node, profiles []string) bool {
	own := l.list(service.field("profiles"))
	isChosen := func(n *node) bool { return slices.Contains(profiles, l.text(n)) || slices.Contains(profiles, "*") }
	if len(own) > 0 && !slices.ContainsFunc(own, isChosen) {
		l.AddNote(service.Position, "compose.note.profile", "name", service.key, "profile", own[0].text)
		return false
	}
	for _, count := range []*node{service.field("scale"), service.field("deploy").field("replicas")} {
		if count != nil && count.text == "0" {
			l.AddNote(count.Position, "compose.note.scaled-down", "name", service.key)
			return false
		}
	}
	return true
}

func (l *loader) readService(n *node) *container {
	c := &container{at: n.Position, env: map[string]*node{}}
	c.Name = n.key
	// Docker's default is never to restart. Here nobody would be there to start a database again.
	c.Restart = circlestate.RestartOnFailure
	if !hostName.MatchString(c.Name) {
		l.AddProblem(n.Position, "compose.problem.name", "name", keyName(n))
	}
	known := l.unsupportedKeys(c)
	maps.Copy(known, l.processKeys(c))
	maps.Copy(known, l.networkKeys(c))
	maps.Copy(known, l.storageKeys(c))
	l.readEnvFiles(c, n)
	l.readKeys(n, known.with("env_file profiles build", func(*node) {}))
	policy := n.field("deploy").field("restart_policy").field("condition")
	if l.isDocker && policy != nil && policy.kind != kindNull { // it precedes "restart", wherever that stands
		l.readRestart(c, policy)
	}
	l.readLabels(c, n)
	l.checkImage(c, n.field("build"))
	l.checkSize(c)
	return c
}

// checkImage ensures that a container names an image. Docker Compose also tries to pull an image
// before it builds one.
func (l *loader) checkImage(c *container, build *node) {
	hasImage, hasBuild := c.imageAt != (Position{}), build != nil && build.kind != kindNull
	switch {
	case hasImage && hasBuild:
		l.AddNote(build.Position, "compose.note.build", "name", c.Name)
	case hasBuild:
		l.AddProblem(build.Position, "compose.problem.build")
	case !hasImage:
		l.AddProblem(c.at, "compose.problem.no-image", "name", keyName(&node{key: c.Name}))
	}
}

// checkSize refuses a container that cannot fit into a program, before more time is spent on it.
func (l *loader) checkSize(c *container) {
	size := len(strings.Join(slices.Concat(c.Entrypoint, c.Args, c.HealthCheck.Test), " "))
	for name, value := range c.env {
		size += len(name) + len(value.text)
		l.secrets.learn(name, value.text)
	}
	l.secrets.identities[c.Name] = true
	if size > 2*circlestate.MaxProgramSize || len(c.env) > circlestate.MaxProgramVariables {
		l.AddProblem(c.at, "compose.problem.container-size", "name", c.Name)
	}
}

func (l *loader) processKeys(c *container) keys {
	return keys{
		"image":             func(n *node) { l.readImage(c, n) },
		"pull_policy":       func(n *node) { l.readPullPolicy(c, n) },
		"command":           func(n *node) { l.readCommand(c, n) },
		"entrypoint":        func(n *node) { l.readEntrypoint(c, n) },
		"environment":       func(n *node) { l.readEnvironment(c, n) },
		"user":              func(n *node) { c.User = l.matching(n, userPattern) },
		"working_dir":       func(n *node) { c.WorkDir = l.matching(n, workDirPattern) },
		"stop_signal":       func(n *node) { c.StopSignal = l.matching(n, signalPattern) },
		"stop_grace_period": func(n *node) { c.StopSeconds = uint16(min(math.Ceil(l.duration(n).Seconds()), math.MaxUint16)) },
		"init":              func(n *node) { c.HasInit = l.boolean(n) },
		"restart":           func(n *node) { l.readRestart(c, n) },
		"healthcheck":       func(n *node) { l.readHealthCheck(c, n) },
		"depends_on":        func(n *node) { l.readDependencies(c, n) },
		"mem_limit":         func(n *node) { c.memoryMiB = l.mebibytes(n) },
		"deploy":            func(n *node) { l.readDeploy(c, n) },
	}
}

var (
	userPattern    = regexp.MustCompile(`^(\w[\w.$-]{0,63}(:\w[\w.$-]{0,63})?)?$`)
	workDirPattern = regexp.MustCompile(`^(/\PC*)?$`)
	signalPattern  = regexp.MustCompile(`^[A-Za-z0-9+-]{1,16}$`)
	imagePattern   = regexp.MustCompile(`^[a-zA-Z0-9\[][\w.:\[\]/-]{0,220}\w(@sha256:[0-9a-f]{64})?$|^[a-z0-9]$`)
)

// matching returns a scalar that must match a pattern.
func (l *loader) matching(n *node, pattern *regexp.Regexp) string {
	text := l.text(n)
	if !pattern.MatchString(text) {
		l.rejectValue(n)
		return ""
	}
	return text
}

func (l *loader) readImage(c *container, n *node) {
	c.imageAt = n.Position
	c.ImageName = l.matching(n, imagePattern)
}

func (l *loader) readPullPolicy(c *container, n *node) {
	c.pullPolicy = l.text(n)
	if !slices.Contains([]string{"always", "never", "missing", "if_not_present"}, c.pullPolicy) {
		l.noEffect(n)
	}
}

// words returns a command, which is a list or a line that is split as by a shell.
func (l *loader) words(c *container, n *node) (words []string) {
	for _, item := range oneOrMany(n) {
		words = append(words, l.text(item))
		c.commandSecrets = append(c.commandSecrets, item.secrets...)
	}
	if n.kind == kindList {
		return words
	}
	if words, ok := l.splitAsDocker(n); ok {
		return words
	}
	words, _, err := settingtext.SplitWords(n.text)
	if err != nil {
		l.reject(n, "compose.problem.open-quote")
	}
	return words
}

// splitAsDocker splits a command with the library that Docker Compose uses. It reports false under the
// former rules, and for a line that Docker Compose refuses.
func (l *loader) splitAsDocker(n *node) (words []string, ok bool) {
	if !l.isDocker {
		return nil, false
	}
	var parser shellwords.Parser // the zero value runs nothing, and reads no variables
	words, err := parser.Parse(n.text)
	if err == nil && parser.Position >= 0 {
		l.AddNote(n.Position, "compose.note.shell", "key", keyName(n))
	}
	return words, err == nil
}

func (l *loader) readCommand(c *container, n *node) {
	c.Args = l.words(c, n)
	if len(c.Args) == 0 {
		l.noEffect(n)
	}
}

func (l *loader) readEntrypoint(c *container, n *node) {
	c.Entrypoint = l.words(c, n)
	if len(c.Entrypoint) == 0 {
		c.Entrypoint = []string{""}
	}
}

func (l *loader) readEnvironment(c *container, n *node) {
	for _, v := range l.mapping(n) {
		l.text(v)
		if !envName.MatchString(v.key) {
			l.reject(v.withKey(n.key), "compose.problem.pair")
			continue
		}
		if v.kind != kindNull {
			c.env[v.key] = v.asTyped()
			if v.asTyped().text != v.text && v.tag != "!!bool" {
				l.AddNote(v.Position, "compose.note.number", "name", v.key)
			}
		} else if value, isSet := l.lookup(v.scope, v.key, true); isSet {
			c.env[v.key] = &node{Position: v.Position, text: value}
			if l.isSecretVariable(v.scope, v.key, value) {
				c.env[v.key].secrets = []string{value}
			}
		} else {
			l.ask(newQuestion(v.Position, v.key))
			if l.isDocker { // the name also hides the value from an env file
				delete(c.env, v.key)
			}
		}
	}
}

// envFiles returns the items of env_file. Docker Compose reads a file that is named twice in its first
// place.
func (l *loader) envFiles(service *node) (items []*node) {
	pathOf := func(item *node) string {
		file := cmp.Or(item.field("path"), item)
		return path.Join(file.scope.dir, file.text)
	}
	for _, item := range l.shortList(service.field("env_file")) {
		i := slices.IndexFunc(items, func(other *node) bool { return pathOf(other) == pathOf(item) })
		if i >= 0 && l.isDocker {
			items[i] = item
		} else {
			items = append(items, item)
		}
	}
	return items
}

// envFileScope returns the variables to which an env file can refer. Under Docker's rules, these
// include those under the service's key "environment".
func (l *loader) envFileScope(file, service *node) *scope {
	s := *file.scope
	if !l.isDocker {
		return &s
	}
	s.variables = l.rootScope.variables // not those of an included project
	if environment := service.field("environment"); environment != nil {
		s.environment = map[string]string{}
		for _, v := range environment.items {
			if v.kind == kindScalar {
				s.environment[v.key] = v.asTyped().text
			}
		}
	}
	return &s
}

func (l *loader) readEnvFiles(c *container, service *node) {
	values := map[string]string{}
	for _, item := range l.envFiles(service) {
		file, isRequired, isRaw := item, true, false
		if item.kind == kindMapping {
			l.readKeys(item, keys{
				"path":     func(n *node) { file = n },
				"required": func(n *node) { isRequired = l.boolean(n) },
				"format":   func(n *node) { isRaw = l.matching(n, rawFormat) != "" },
			})
		}
		name, isInside := l.resolveForContainer(file, l.text(file))
		if !isRequired && (!isInside || !l.exists(name)) {
			l.AddNote(file.Position, "compose.note.optional-file", "file", name)
			continue
		}
		name, content, ok := l.read(file, file.scope.dir, file.text)
		if ok && isRaw {
			parseRawEnvFile(decodeText(content), values)
		} else if ok {
			l.parseEnvFile(name, decodeText(content), l.envFileScope(file, service), values)
		}
		if len(values) > maxEnvLines {
			l.exhaust(file.Position)
			return
		}
		for key, value := range values {
			if earlier := c.env[key]; earlier == nil || earlier.text != value {
				c.env[key] = &node{Position: Position{File: name}, text: value}
			}
		}
	}
}

var rawFormat = regexp.MustCompile(`^raw$`)

func (l *loader) readRestart(c *container, n *node) {
	c.Restart = l.restartPolicy(n)
	c.restartAt = n.Position
}

func (l *loader) restartPolicy(n *node) circlestate.RestartPolicy {
	policy, retries, _ := strings.Cut(l.text(n), ":")
	if retries != "" {
		l.AddNote(n.Position, "compose.note.retries")
	}
	switch policy {
	case "always", "unless-stopped", "any":
		return circlestate.RestartAlways
	case "on-failure":
		return circlestate.RestartOnFailure
	case "no", "none", "false":
		return circlestate.RestartNever
	}
	l.rejectValue(n)
	return circlestate.RestartAlways
}

func (l *loader) readHealthCheck(c *container, n *node) {
	h := &c.HealthCheck
	millis := func(field *int) func(*node) {
		return func(n *node) { *field = int(l.duration(n) / time.Millisecond) }
	}
	var isDisabled bool
	l.readKeys(n, keys{
		"test":           func(n *node) { h.Test = l.healthTest(c, n) },
		"disable":        func(n *node) { isDisabled = l.boolean(n) },
		"interval":       millis(&h.IntervalMillis),
		"timeout":        millis(&h.TimeoutMillis),
		"start_period":   millis(&h.StartPeriodMillis),
		"retries":        func(n *node) { h.Retries = l.number(n, 1_000_000) },
		"start_interval": l.noEffect,
	})
	if isDisabled {
		h.Test = []string{"NONE"}
	}
}

func (l *loader) healthTest(c *container, n *node) []string {
	if n.kind != kindList {
		c.commandSecrets = append(c.commandSecrets, n.secrets...)
		return []string{"CMD-SHELL", l.text(n)}
	}
	test := l.words(c, n)
	isCommand := len(test) > 1 && (test[0] == "CMD" || test[0] == "CMD-SHELL")
	if !isCommand && !slices.Equal(test, []string{"NONE"}) {
		l.rejectValue(n)
		return nil
	}
	return test
}

func (l *loader) readDependencies(c *container, n *node) {
	conditions := map[string]circlestate.Condition{
		"service_started":                circlestate.ConditionStarted,
		"service_healthy":                circlestate.ConditionHealthy,
		"service_completed_successfully": circlestate.ConditionCompleted,
	}
	for _, entry := range l.mapping(n) {
		d := dependency{at: entry}
		d.Container = entry.key
		l.readKeys(entry, keys{
			"condition": func(n *node) {
				condition, isKnown := conditions[l.text(n)]
				if !isKnown {
					l.rejectValue(n)
				}
				d.Condition = condition
			},
			"required": func(n *node) { d.isOptional = !l.boolean(n) },
			"restart":  l.noEffect,
		})
		c.dependencies = append(c.dependencies, d)
	}
}

func (l *loader) readDeploy(c *container, n *node) {
	limits := keys{"memory": func(n *node) { c.memoryMiB = l.mebibytes(n) }}.with("cpus pids", l.noEffect)
	reservations := keys{}.with("cpus memory", l.noEffect).with("devices generic_resources", l.refuse("compose.problem.device"))
	resources := keys{
		"limits":       func(n *node) { l.readKeys(n, limits) },
		"reservations": func(n *node) { l.readKeys(n, reservations) },
	}
	restart := keys{"condition": func(n *node) { l.readRestart(c, n) }}.with("delay max_attempts window", l.noEffect)
	l.readKeys(n, keys{
		"resources":      func(n *node) { l.readKeys(n, resources) },
		"restart_policy": func(n *node) { l.readKeys(n, restart) },
		"replicas":       l.refuseUnless("compose.problem.copies", "1"),
		"mode":           l.refuseUnless("compose.problem.unsupported", "replicated", "global"),
	}.with("endpoint_mode labels placement rollback_config update_config", l.noEffect))
}

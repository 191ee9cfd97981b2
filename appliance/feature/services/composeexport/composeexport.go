// Package composeexport describes a hosted program as a compose file, with which its exported images
// and data run under Docker or Podman. The values of secrets are never part of it.
package composeexport

import (
	"bytes"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"redhen/appliance/feature/services/compose"
	"redhen/raftnode/fsm/circlestate"
)

// hostPort is the port of the machine at which the main container can be reached.
const hostPort = 8080

var (
	notInImageName = regexp.MustCompile(`[^a-z0-9]+`)
	notInVariable  = regexp.MustCompile(`[^A-Za-z0-9_]`)
	dollarPattern  = regexp.MustCompile(`\$(\{\w+\})?`)
)

// ImageFile is an image of an export.
type ImageFile struct {
	FileName string
	Digest   string
	Name     string // under which "docker load" stores it
}

// Images returns the images of a program, each once, the main one first.
func Images(service string, p circlestate.Program) (files []ImageFile) {
	for i, c := range p.Containers() {
		if slices.ContainsFunc(files, func(f ImageFile) bool { return f.Digest == c.Image }) {
			continue
		}
		name := strings.Trim(notInImageName.ReplaceAllString(strings.ToLower(service+"-"+c.Name), "-"), "-")
		file := ImageFile{FileName: "image.tar", Digest: c.Image}
		if i > 0 {
			file.FileName = "image-" + c.Name + ".tar"
		}
		file.Name = fmt.Sprintf("localhost/%s:%.12s", name, strings.TrimPrefix(c.Image, "sha256:"))
		files = append(files, file)
	}
	return files
}

// object is a YAML mapping without empty values.
type object map[string]any

func (o object) set(key string, value any, isSet bool) {
	if isSet {
		o[key] = value
	}
}

// project collects the parts of a compose file.
type project struct {
	service   string
	program   circlestate.Program
	variables map[string]string // what replaces each ${NAME} of the settings
	secrets   []string          // the variables that .env must set
	configs   object
}

// Files returns compose.yaml, which begins with the instructions, and a template for its .env file.
func Files(service string, p circlestate.Program) (file, env []byte) {
	j := &project{service: service, program: p, configs: object{}}
	j.defineVariables()
	services := object{}
	for i, c := range p.Containers() {
		services[c.Name] = j.describe(c, i == 0)
	}
	document := object{"services": services, "x-redhen": object{
		"web":    p.Containers()[0].Name,
		"port":   p.Port,
		"memory": fmt.Sprintf("%dM", p.MemoryMiB),
		"disk":   fmt.Sprintf("%dM", p.DiskMiB),
	}}
	document.set("name", p.Compose.Name, p.Compose.Name != "")
	document.set(compose.BoxVariablesKey, false, p.Compose.OmitsBoxVariables)
	document.set("configs", j.configs, len(j.configs) > 0)
	text := bytes.NewBufferString(j.instructions())
	encoder := yaml.NewEncoder(text)
	encoder.SetIndent(2)
	_ = encoder.Encode(document) // these types always encode
	return text.Bytes(), j.envTemplate()
}

// defineVariables gives the variables that a box fills in a default, which .env can override.
func (j *project) defineVariables() {
	host := fmt.Sprint("localhost:", hostPort)
	defaults := map[string]string{
		"REDHEN_URL":       "http://" + host,
		"REDHEN_HOST":      host,
		"REDHEN_PORT":      fmt.Sprint(j.program.Port),
		"REDHEN_CLIENT_ID": j.service,
		"REDHEN_BUCKET":    j.service,
	}
	const withoutDefault = "REDHEN_ISSUER REDHEN_CLIENT_SECRET REDHEN_PUBLIC_S3_URL REDHEN_S3_HOST AWS_ENDPOINT_URL " +
		"AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_REGION AWS_DEFAULT_REGION AWS_EC2_METADATA_DISABLED"
	for name := range strings.FieldsSeq(withoutDefault) {
		if !j.program.Compose.OmitsBoxVariables || !strings.HasPrefix(name, "AWS_") {
			defaults[name] = ""
		}
	}
	j.variables = map[string]string{}
	for name, value := range defaults {
		j.variables[name] = "${" + name + ":-" + value + "}"
	}
	for _, v := range j.program.Placeholders {
		if strings.HasPrefix(v.Name, compose.RememberedPrefix) { // no setting refers to it
			continue
		}
		if j.variables[v.Name] = strings.ReplaceAll(v.Value, "$", "$$"); v.IsSecret {
			j.variables[v.Name] = j.secret(v.Name)
		}
	}
}

// secret returns a reference to a new variable that .env must set.
func (j *project) secret(name string) string {
	name = notInVariable.ReplaceAllString(name, "_")
	if name[0] >= '0' && name[0] <= '9' {
		name = "_" + name
	}
	for slices.Contains(j.secrets, name) {
		name += "_2"
	}
	j.secrets = append(j.secrets, name)
	return "${" + name + ":?set it in .env}"
}

// expand translates the placeholders in a setting, and protects every other dollar sign from Compose.
func (j *project) expand(text string) string {
	return dollarPattern.ReplaceAllStringFunc(text, func(match string) string {
		if value, ok := j.variables[strings.Trim(match, "${}")]; ok {
			return value
		}
		return "$" + match
	})
}

func (j *project) expandAll(words []string) []string {
	expanded := []string{}
	for _, word := range words {
		expanded = append(expanded, j.expand(word))
	}
	return expanded
}

func literal(text string) string { return strings.ReplaceAll(text, "$", "$$") }

// describe returns the service of the compose file for a container.
func (j *project) describe(c circlestate.Container, isMain bool) object {
	images := Images(j.service, j.program)
	image := images[slices.IndexFunc(images, func(f ImageFile) bool { return f.Digest == c.Image })]
	s := object{"image": image.Name, "restart": restartPolicy(c, isMain)}
	s.set("ports", []string{fmt.Sprintf("127.0.0.1:%d:%d", hostPort, j.program.Port)}, isMain)
	s.set("command", j.expandAll(c.Args), len(c.Args) > 0)
	s.set("entrypoint", j.expandAll(c.Entrypoint), len(c.Entrypoint) > 0)
	s.set("user", literal(c.User), c.User != "")
	s.set("working_dir", literal(c.WorkDir), c.WorkDir != "")
	s.set("hostname", c.Hostname, c.Hostname != "")
	j.addAliases(s, c)
	s.set("stop_signal", c.StopSignal, c.StopSignal != "")
	s.set("stop_grace_period", fmt.Sprint(c.StopSeconds, "s"), c.StopSeconds > 0)
	s.set("init", true, c.HasInit)
	s.set("read_only", true, c.IsRootReadOnly)
	s.set("security_opt", []string{"no-new-privileges:true"}, c.NoNewPrivileges)
	s.set("shm_size", fmt.Sprint(c.ShmMiB, "m"), c.ShmMiB > 0)
	s.set("volumes", volumes(c), len(c.Mounts)+len(c.Tmpfs) > 0)
	s.set("configs", j.addConfigs(c), len(c.Files) > 0)
	s.set("depends_on", dependencies(c), len(c.DependsOn) > 0)
	env, check := j.environment(c, isMain), j.healthCheck(c.HealthCheck)
	s.set("environment", env, len(env) > 0)
	s.set("healthcheck", check, len(check) > 0)
	return s
}

// addAliases gives a service the further names of its container. One of them becomes the container's
// name if possible, because podman-compose 1.0 refuses a file with network aliases.
func (j *project) addAliases(s object, c circlestate.Container) {
	isOwn := func(alias string) bool {
		return len(alias) > 1 && !slices.ContainsFunc(j.program.Containers(), func(other circlestate.Container) bool {
			return other.Name != c.Name && slices.Contains(other.Aliases, alias)
		})
	}
	aliases := slices.Clone(c.Aliases)
	if i := slices.IndexFunc(aliases, isOwn); i >= 0 { // Docker wants a unique name of two or more characters
		s["container_name"] = aliases[i]
		aliases = slices.Delete(aliases, i, i+1)
	}
	s.set("networks", object{"default": object{"aliases": aliases}}, len(aliases) > 0)
}

func restartPolicy(c circlestate.Container, isMain bool) string {
	switch {
	case isMain || c.Restart == circlestate.RestartAlways:
		return "unless-stopped"
	case c.Restart == circlestate.RestartOnFailure:
		return "on-failure"
	}
	return "no"
}

func (j *project) environment(c circlestate.Container, isMain bool) object {
	env := object{}
	for _, name := range []string{"REDHEN_URL", "REDHEN_HOST", "REDHEN_PORT"} {
		env.set(name, j.variables[name], isMain && !j.program.Compose.OmitsBoxVariables)
	}
	for _, v := range c.Env {
		switch {
		case !v.IsSecret:
			env[v.Name] = j.expand(v.Value)
		case isMain:
			env[v.Name] = j.secret(v.Name)
		default:
			env[v.Name] = j.secret(strings.ToUpper(c.Name) + "_" + v.Name)
		}
	}
	return env
}

func volumes(c circlestate.Container) (list []any) {
	for _, m := range c.Mounts {
		source := literal(strings.TrimSuffix("./data/"+m.Folder+"/"+m.Subpath, "/"))
		switch target := literal(m.Target); {
		case strings.Contains(source+target, ":"):
			list = append(list, object{"type": "bind", "source": source, "target": target, "read_only": m.IsReadOnly})
		case m.IsReadOnly:
			list = append(list, source+":"+target+":ro")
		default:
			list = append(list, source+":"+target)
		}
	}
	for _, t := range c.Tmpfs {
		volume := object{"type": "tmpfs", "target": literal(t.Target)}
		volume.set("tmpfs", object{"size": int64(t.SizeMiB) << 20}, t.SizeMiB > 0)
		list = append(list, volume)
	}
	return list
}

// addConfigs defines the files of a container, and returns the references to them.
func (j *project) addConfigs(c circlestate.Container) (list []object) {
	for i, f := range c.Files {
		name := fmt.Sprintf("%s-file-%d", c.Name, i+1)
		content := j.expand(f.Content)
		if f.IsSecret {
			content = j.secret(strings.ToUpper(c.Name + "_" + path.Base(f.Target)))
		} else if f.IsLiteral {
			content = literal(f.Content)
		}
		j.configs[name] = object{"content": content}
		reference := object{"source": name, "target": literal(f.Target)}
		reference.set("mode", f.Mode, f.Mode != 0)
		reference.set("uid", fmt.Sprint(f.UID), f.UID != 0)
		reference.set("gid", fmt.Sprint(f.GID), f.GID != 0)
		list = append(list, reference)
	}
	return list
}

func dependencies(c circlestate.Container) object {
	conditions := map[circlestate.Condition]string{
		circlestate.ConditionStarted:   "service_started",
		circlestate.ConditionHealthy:   "service_healthy",
		circlestate.ConditionCompleted: "service_completed_successfully",
	}
	all := object{}
	for _, d := range c.DependsOn {
		all[d.Container] = object{"condition": conditions[d.Condition]}
	}
	return all
}

func (j *project) healthCheck(h circlestate.HealthCheck) object {
	check := object{}
	check.set("test", j.expandAll(h.Test), len(h.Test) > 0)
	check.set("retries", h.Retries, h.Retries > 0)
	for key, millis := range map[string]int{"interval": h.IntervalMillis, "timeout": h.TimeoutMillis, "start_period": h.StartPeriodMillis} {
		check.set(key, (time.Duration(millis) * time.Millisecond).String(), millis > 0)
	}
	return check
}

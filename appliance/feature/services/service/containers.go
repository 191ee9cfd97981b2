package service

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"redhen/raftnode/fsm/circlestate"
)

// ContainerOverview describes one container of a hosted service.
type ContainerOverview struct {
	Name    string   `json:"name"`
	Image   string   `json:"image"`
	Digest  string   `json:"digest"`
	Volumes []string `json:"volumes"` // the paths at which it has data folders
}

// HasDataFolders reports whether any of the program's files are saved.
func (o ProgramOverview) HasDataFolders() bool {
	return len(o.Volumes) > 0 || slices.ContainsFunc(o.Containers, func(c ContainerOverview) bool { return len(c.Volumes) > 0 })
}

// Images returns the names of the images of all containers.
func (o HostingOverview) Images() (names []string) {
	for _, c := range o.Containers {
		names = append(names, c.Image)
	}
	if names == nil {
		return []string{o.Image}
	}
	return names
}

// CheckProgramLevel returns [space.ErrBoxOutdated] unless the circle's format level can store p.
func (r Registry) CheckProgramLevel(p circlestate.Program) error {
	return r.sites.CheckFormatLevel(p.RequiredLevel())
}

// secretsOf yields the key of each secret of p in [programSecrets], and the field that stands for its
// value. The key of a variable of the main container is its name. All other keys contain a space,
// which no name has, and are fit to be shown in an error message.
func secretsOf(p *circlestate.Program) iter.Seq2[string, *string] {
	return func(yield func(string, *string) bool) {
		isWanted := true
		visit := func(suffix string, variables []circlestate.Variable, files []circlestate.File) {
			for i, v := range variables {
				isWanted = isWanted && (!v.IsSecret || yield(v.Name+suffix, &variables[i].Value))
			}
			for i, f := range files {
				isWanted = isWanted && (!f.IsSecret || yield(f.Target+suffix+" [file]", &files[i].Content))
			}
		}
		visit("", p.Env, p.Files)
		visit(" [placeholder]", p.Placeholders, nil)
		for _, c := range p.Sides {
			visit(" ("+c.Name+")", c.Env, c.Files)
		}
	}
}

func secretKeys(p circlestate.Program) (keys []string) {
	for key := range secretsOf(&p) {
		keys = append(keys, key)
	}
	return keys
}

// takeSecrets removes the values of secrets from p, and returns them by their keys.
func takeSecrets(p *circlestate.Program) map[string]string {
	values := map[string]string{}
	for key, value := range secretsOf(p) {
		if *value != "" {
			values[key] = *value
			*value = ""
		}
	}
	return values
}

// ResolveProgram returns a copy of a hosted service's program as it runs. Its secrets have their
// values. The program's placeholders, ${REDHEN_CLIENT_SECRET} and ${NAME} for each NAME in vars are
// replaced in the variables, commands, health checks and the files that are not literal. Any other $
// stays as it is. An error can be temporary, for example until this box has received the vault's key.
func (r Registry) ResolveProgram(s Service, vars map[string]string) (circlestate.Program, error) {
	secrets, err := r.readSecrets(s.ID, s.Program)
	if err != nil {
		return circlestate.Program{}, err
	}
	p := s.Program.Clone()
	for key, value := range secretsOf(&p) {
		secret, ok := secrets.Variables[key]
		if !ok {
			return circlestate.Program{}, invalidInput("hosted-secret-missing", "name", key)
		}
		*value = secret.Value
	}
	all := map[string]string{}
	for _, v := range p.Placeholders {
		all[v.Name] = v.Value
	}
	maps.Copy(all, vars)
	replacer := secrets.replacer(all)
	containers := p.Containers()
	for _, c := range containers {
		replacePlaceholders(c, replacer)
	}
	p.SetContainers(containers)
	return p, nil
}

// replacePlaceholders changes the elements of the slices of c.
func replacePlaceholders(c circlestate.Container, replacer *strings.Replacer) {
	for _, words := range [][]string{c.Entrypoint, c.Args, c.HealthCheck.Test} {
		for i, word := range words {
			words[i] = replacer.Replace(word)
		}
	}
	for i, v := range c.Env {
		c.Env[i].Value = replacer.Replace(v.Value)
	}
	for i, f := range c.Files {
		if !f.IsLiteral {
			c.Files[i].Content = replacer.Replace(f.Content)
		}
	}
}

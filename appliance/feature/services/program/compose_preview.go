package program

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"redhen/appliance/feature/services/compose"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/settingtext"
	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

// addProblem adds an error about images or settings to a report. It does nothing if err is nil.
func addProblem(r *compose.Report, at compose.Position, err error) {
	if refusal, ok := errors.AsType[*i18n.Error](err); ok {
		r.AddProblem(at, refusal.Key, refusal.Args...)
	} else if coded, ok := errors.AsType[*space.CodedError](err); ok {
		r.AddProblem(at, "problem."+coded.Code+".what", coded.MessageArgs...)
	} else if err != nil {
		r.AddProblem(at, "compose.problem.syntax", "detail", err.Error())
	}
}

func (c *ComposeChange) preview(tr *i18n.Translator) service.ComposePreview {
	p := service.ComposePreview{
		File:          c.file,
		IsReady:       c.isReady(),
		Problems:      describeFindings(tr, c.plan.Problems),
		Notes:         describeFindings(tr, c.plan.Notes),
		NoteGroups:    groupNotes(tr, c.plan.Notes),
		Questions:     []service.ComposeQuestion{},
		LoginRegistry: c.loginRegistry,
		Containers:    []service.ComposeContainer{},
		NeedsEndpoint: c.plan.NeedsEndpoint,
		MemoryMiB:     c.plan.Program.MemoryMiB,
		DiskMiB:       c.plan.Program.DiskMiB,
		HasUnused:     c.plan.HasUnused,
	}
	for _, q := range c.plan.Questions {
		p.Questions = append(p.Questions, describeQuestion(tr, q))
	}
	for _, e := range c.plan.Endpoints {
		p.Endpoints = append(p.Endpoints, fmt.Sprintf("%s:%d", e.Container, e.Port))
	}
	if c.plan.Program.Image != "" {
		for _, container := range c.plan.Program.StartOrder() {
			p.Containers = append(p.Containers, c.describeContainer(container))
		}
	}
	return p
}

func describeFindings(tr *i18n.Translator, findings []compose.Finding) []service.ComposeFinding {
	described := []service.ComposeFinding{}
	for _, f := range findings {
		described = append(described, describeAt(tr, f.Position, tr.Translate(f.Key, f.Args...)))
	}
	return described
}

func describeAt(tr *i18n.Translator, at compose.Position, message string) service.ComposeFinding {
	file := compose.Shorten(at.File)
	if at.Line > 0 {
		message = tr.Translate("compose.at-line", "file", file, "line", at.Line, "message", message)
	} else if file != "" {
		message = tr.Translate("compose.at-file", "file", file, "message", message)
	}
	return service.ComposeFinding{File: file, Line: at.Line, Message: message}
}

func describeQuestion(tr *i18n.Translator, q compose.Question) service.ComposeQuestion {
	message := tr.Translate("compose.question.optional", "name", q.Variable)
	if q.IsRequired {
		message = strings.TrimSpace(tr.Translate("compose.question.required", "name", q.Variable) + " " + q.Reason)
	}
	return service.ComposeQuestion{
		ComposeFinding: describeAt(tr, q.Position, message),
		Variable:       q.Variable,
		IsRequired:     q.IsRequired,
		IsSecret:       q.IsSecret,
	}
}

func (c *ComposeChange) describeContainer(container circlestate.Container) service.ComposeContainer {
	d := service.ComposeContainer{
		Name:        container.Name,
		Image:       container.ImageName,
		ImageSource: c.images[container.Name].origin,
		Command:     compose.MaskSecrets(settingtext.JoinWords(slices.Concat(container.Entrypoint, container.Args))),
		Env:         map[string]string{},
	}
	if container.Name == c.plan.Program.Containers()[0].Name {
		d.Port = c.plan.Program.Port
	}
	for _, dependency := range container.DependsOn {
		d.StartsAfter = append(d.StartsAfter, dependency.Container)
	}
	for _, m := range container.Mounts {
		f := c.plan.Folders[slices.IndexFunc(c.plan.Folders, func(f compose.Folder) bool { return f.Name == m.Folder })]
		d.Folders = append(d.Folders, service.ComposeFolder{Name: f.Name, Path: m.Target, IsKept: f.IsKept, Source: f.Upload})
	}
	for _, f := range container.Files {
		d.Files = append(d.Files, f.Target)
	}
	for _, v := range container.Env {
		if v.IsSecret {
			d.SecretEnv = append(d.SecretEnv, v.Name)
		} else {
			d.Env[v.Name] = v.Value
		}
	}
	return d
}

// describeObstacles returns everything that prevents the change, with one line for each.
func (c *ComposeChange) describeObstacles(tr *i18n.Translator) string {
	p := c.preview(tr)
	var lines []string
	for _, problem := range p.Problems {
		lines = append(lines, problem.Message)
	}
	for _, q := range p.Questions {
		if q.IsRequired {
			lines = append(lines, q.Message)
		}
	}
	if p.NeedsEndpoint {
		lines = append(lines, tr.Translate("compose.endpoint.unclear"))
	}
	return strings.Join(lines, "\n")
}

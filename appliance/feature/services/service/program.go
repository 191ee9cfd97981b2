package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// IsHosted reports whether the boxes run the service's program.
func (s Service) IsHosted() bool { return s.Program != nil }

// Variables returns the plain variables of a hosted service, and the names of its secret ones.
func (s Service) Variables() (plain map[string]string, secretNames []string) {
	plain, secretNames = map[string]string{}, []string{}
	for _, v := range s.Program.Env {
		if v.IsSecret {
			secretNames = append(secretNames, v.Name)
		} else {
			plain[v.Name] = v.Value
		}
	}
	return plain, secretNames
}

// SetProgram installs or changes the program of a service that the user manages. The function change
// edits a copy of the current program, or the zero value, and may be called more than once.
//
// The map secrets has new values for the main container's secret variables, or the result of
// [EarlierSecrets.Values]. Any secret variable, placeholder or file may also be given in its Value or
// Content. Other secrets keep their values. So does one that was removed in the last eight days and
// now returns.
func (r Registry) SetProgram(ctx context.Context, user ident.AccountID, name string, change func(*circlestate.Program) error, secrets map[string]string) error {
	s, err := r.Lookup(user, name)
	if err = cmp.Or(err, r.sites.CheckFormatLevel(circlestate.ProgramMinFormatLevel)); err != nil {
		return err
	}
	if runners, err := r.Runners(s); err != nil || len(runners) > 0 && !s.IsHosted() {
		return cmp.Or(err, invalidInput("hosted-has-runners"))
	}
	return r.updateHosted(ctx, user, name, func(settings *circlestate.Service, stored *programSecrets) error {
		old := *cmp.Or(settings.Program, &circlestate.Program{})
		p := old.Clone()
		if err := change(&p); err != nil {
			return err
		}
		p = p.Clone() // change may have assigned slices of its caller
		p.SecretsID, p.Volumes, settings.Program = old.SecretsID, cleanVolumes(p.Volumes), &p
		values := takeSecrets(&p)
		maps.Copy(values, secrets)
		return cmp.Or(r.CheckProgramLevel(p), explainProgramError(p.Check()), stored.update(secretKeys(old), secretKeys(p), values))
	})
}

// cleanVolumes cleans the paths of volumes, and drops those that another one includes.
func cleanVolumes(typed []string) (volumes []string) {
	for _, dir := range typed {
		if dir = strings.TrimSpace(dir); dir != "" && !slices.Contains(volumes, path.Clean(dir)) {
			volumes = append(volumes, path.Clean(dir))
		}
	}
	return slices.DeleteFunc(slices.Clone(volumes), func(dir string) bool {
		return slices.ContainsFunc(volumes, func(parent string) bool { return strings.HasPrefix(dir, parent+"/") })
	})
}

func explainProgramError(err error) error {
	e, ok := errors.AsType[*circlestate.ProgramError](err)
	if !ok {
		return err
	}
	most := map[string]int{"memory": circlestate.MaxProgramMemoryMiB, "disk": circlestate.MaxProgramDiskMiB}[e.Setting]
	return invalidInput("hosted-"+e.Setting, "name", fmt.Sprintf("%.64s", strings.ToValidUTF8(e.Value, "?")), "least", circlestate.MinProgramMiB, "most", most)
}

package debian

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
)

// Behind names the pinned packages of an architecture of which Debian's security archive has a
// newer version than the pinned one.
func (s *Store) Behind(ctx context.Context, arch string) (behind []string, err error) {
	if err := s.open(); err != nil {
		return nil, err
	}
	pins, err := Pins()
	if err != nil {
		return nil, err
	}
	a, err := s.apt(ctx, arch)
	if err != nil {
		return nil, fmt.Errorf("ask Debian's security archive: %w", err)
	}
	pins = slices.DeleteFunc(pins, func(p Pin) bool { return p.Arch != arch })
	args := append(slices.Clone(a.options), "madison")
	for _, p := range pins {
		args = append(args, p.Name)
	}
	out, err := exec.CommandContext(ctx, "apt-cache", args...).Output()
	if err != nil {
		return nil, fmt.Errorf("ask Debian's security archive: %w", err)
	}
	return behindOf(ctx, pins, string(out))
}

// behindOf reads what apt-cache madison says: lines of "name | version | archive suite/part arch Packages".
func behindOf(ctx context.Context, pins []Pin, madison string) (behind []string, err error) {
	asked := false
	for line := range strings.Lines(madison) {
		f := strings.Split(line, "|")
		if len(f) != 3 || !strings.Contains(f[2], " "+Suite+"-security/") {
			continue
		}
		asked = true
		name, version := strings.TrimSpace(f[0]), strings.TrimSpace(f[1])
		i := slices.IndexFunc(pins, func(p Pin) bool { return p.Name == name })
		if i < 0 {
			continue // it was there, with a newer version
		}
		newer, err := isNewer(ctx, version, pins[i].Version)
		if err != nil {
			return nil, err
		}
		if newer {
			behind = append(behind, fmt.Sprintf("%s %s (%s): %s is out", name, pins[i].Version, pins[i].Arch, version))
			pins = slices.Delete(pins, i, i+1)
		}
	}
	if !asked {
		return nil, errors.New("ask Debian's security archive: this computer's apt does not know it")
	}
	return behind, nil
}

// isNewer compares versions as Debian does.
func isNewer(ctx context.Context, a, b string) (bool, error) {
	err := exec.CommandContext(ctx, "dpkg", "--compare-versions", a, "gt", b).Run()
	if no, ok := errors.AsType[*exec.ExitError](err); ok && no.ExitCode() == 1 {
		return false, nil
	}
	return err == nil, err
}

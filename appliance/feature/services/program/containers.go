package program

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/feature/services/hosting"
	"redhen/appliance/feature/services/image"
	"redhen/appliance/feature/services/preset"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/i18n"
	"redhen/board/container"
	"redhen/raftnode/fsm/circlestate"
)

// describeContainers returns nil for a program that its level-4 fields describe completely.
func describeContainers(p circlestate.Program) (list []service.ContainerOverview) {
	if len(p.Sides)+len(p.Mounts) == 0 {
		return nil
	}
	for _, c := range p.Containers() {
		o := service.ContainerOverview{Name: c.Name, Image: c.ImageName, Digest: c.Image, Volumes: []string{}}
		for _, m := range c.Mounts {
			o.Volumes = append(o.Volumes, m.Target)
		}
		list = append(list, o)
	}
	return list
}

// describeOtherPorts returns a sentence if the program listens, but not on the given port.
func describeOtherPorts(tr *i18n.Translator, port int, s hosting.BoxStatus) []string {
	if len(s.OtherPorts) == 0 {
		return nil
	}
	var others []string
	for _, other := range s.OtherPorts {
		others = append(others, strconv.Itoa(other))
	}
	return []string{tr.Translate("program.status.other-ports", "port", strconv.Itoa(port), "others", strings.Join(others, ", "))}
}

// describeContainerStates returns sentences about the containers that others wait for, and warnings
// about those that have exited.
func describeContainerStates(tr *i18n.Translator, s hosting.BoxStatus) (waiting, warnings []string) {
	for _, c := range s.Containers {
		key := "program.container." + string(c.State)
		switch {
		case !tr.HasMessage(key): // from a newer release
		case c.State == hosting.ContainerAwaited:
			waiting = append(waiting, tr.Translate(key, "name", c.Name))
		default:
			warnings = append(warnings, tr.Translate(key, "name", c.Name)+" "+describeProblem(tr, c.Problem, 0))
		}
	}
	for _, name := range s.FailingContainers { // it may be running at this moment
		isDescribed := slices.ContainsFunc(s.Containers, func(c hosting.ContainerStatus) bool { return c.Name == name })
		if s.State == hosting.StateRunning && !isDescribed {
			warnings = append(warnings, tr.Translate("program.warning.crashing", "name", name))
		}
	}
	return waiting, warnings
}

// proxyWarnings names the variables that trust a proxy on the loopback address, from which visitors
// do not arrive.
func proxyWarnings(tr *i18n.Translator, p circlestate.Program) (warnings []string) {
	for _, v := range preset.TrustGateway(p.Preset, p.Env) {
		if preset.TrustsOnlyLoopback(v) {
			warnings = append(warnings, tr.Translate("program.warning.proxy", "name", v.Name, "address", container.GatewayAddr))
		}
	}
	return warnings
}

// checkContainerName returns an error unless the program has a container with that name.
func checkContainerName(p circlestate.Program, name string) error {
	var names []string
	for _, c := range p.Containers() {
		names = append(names, c.Name)
	}
	if !slices.Contains(names, name) {
		return i18n.NewError("program.error.unknown-container", "names", strings.Join(names, ", "))
	}
	return nil
}

// loadSideImages reads the images of the side containers, which a new main image must match.
func (c *Change) loadSideImages(ctx context.Context, current service.Service) error {
	if !current.IsHosted() {
		return nil
	}
	for _, side := range current.Program.Sides {
		info, err := image.Load(ctx, c.manager.store(current), side.Image)
		if err != nil {
			return err
		}
		c.sideImages = append(c.sideImages, info)
	}
	return nil
}

// commonArchitectures returns the architectures that the new image shares with all side containers.
func (c *Change) commonArchitectures() []string {
	return slices.DeleteFunc(c.source.Info().Architectures(), func(architecture string) bool {
		return slices.ContainsFunc(c.sideImages, func(side image.Info) bool { return !slices.Contains(side.Architectures(), architecture) })
	})
}

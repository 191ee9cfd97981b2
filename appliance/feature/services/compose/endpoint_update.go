package compose

import (
	"slices"

	"redhen/raftnode/fsm/circlestate"
)

// endpointLists has the endpoints that may serve HTTP, and the likeliest among them.
type endpointLists struct {
	all, likely []Endpoint
}

// keepEndpoint returns the endpoint of an installed program, whose website stays in the container web. A
// note says if the port changes. isNamed says that the user has named the container.
func (b *planner) keepEndpoint(web *container, likely []Endpoint, isNamed bool) Endpoint {
	before := Endpoint{web.Name, b.project.installed.Port}
	if slices.Contains(b.Endpoints, before) || len(b.portsOf(web)) == 0 {
		return before
	}
	after := Endpoint{web.Name, b.updatedPort(web, likely, isNamed)}
	if after == before {
		b.AddNote(web.at, "compose.note.port-kept", "port", before.Port, "name", web.Name)
	} else if after.Port != 0 {
		b.AddNote(web.at, "compose.note.port-changed", "old", before.Port, "port", after.Port, "name", web.Name)
	}
	return after
}

// updatedPort returns the port of a website whose installed port the files do not list, or zero if the
// user must choose.
func (b *planner) updatedPort(web *container, likely []Endpoint, isNamed bool) int {
	old := b.project.installed
	if old.Compose.IsPortListed {
		return b.completeEndpoint(Endpoint{Container: web.Name}, likely).Port
	}
	// The record says that the user has chosen the port.
	if old.Compose != (circlestate.ComposeProject{}) {
		return old.Port
	}
	// Without a record that is unknown, so an update does what it did at format level 5.
	if port := b.formerPort(web, isNamed); port != 0 {
		return port
	}
	isPublished := func(p port) bool {
		return p.isPublished && p.isSingleTCP && slices.Contains(b.withoutLabels.all, Endpoint{web.Name, p.number})
	}
	if slices.ContainsFunc(web.ports, isPublished) {
		return 0
	}
	return old.Port
}

// formerPort returns the port that the release with format level 5 chooses. It returns zero if that
// release asks, or chooses another container than web.
func (b *planner) formerPort(web *container, isNamed bool) int {
	isElsewhere := func(e Endpoint) bool { return e.Container != web.Name }
	candidates := slices.Clone(b.withoutLabels.likely)
	if !isNamed && slices.ContainsFunc(candidates, isElsewhere) {
		return 0
	}
	candidates = slices.DeleteFunc(candidates, isElsewhere)
	if len(candidates) == 0 {
		candidates = slices.DeleteFunc(slices.Clone(b.withoutLabels.all), isElsewhere)
	}
	if len(candidates) > 1 {
		candidates = slices.DeleteFunc(candidates, func(e Endpoint) bool { return !slices.Contains(usualHTTPPorts, e.Port) })
	}
	if len(candidates) != 1 {
		return 0
	}
	return candidates[0].Port
}

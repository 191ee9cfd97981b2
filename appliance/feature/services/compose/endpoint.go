package compose

import (
	"cmp"
	"regexp"
	"slices"

	"redhen/raftnode/fsm/circlestate"
)

var (
	// otherProtocolPorts are the usual ports of SSH, mail, DNS, TLS, directories, queues and databases.
	otherProtocolPorts = []int{
		21, 22, 25, 53, 110, 143, 389, 443, 465, 587, 636, 993, 995, 1433, 1883, 2022, 2222, 3306, 3443,
		5432, 5672, 6379, 6881, 8443, 8883, 9443, 11211, 22000, 27017,
	}
	usualHTTPPorts = []int{80, 8080, 3000, 8000}
	httpsPorts     = []int{443, 3443, 8443, 9443}
	// backendPorts are those of directories, queues and databases, whose containers are no websites.
	backendPorts = []int{389, 636, 1433, 1883, 3306, 5432, 5672, 6379, 8883, 11211, 27017}
	// toolImage matches the images of tools that show or change another program's data, often without a
	// login.
	toolImage = regexp.MustCompile(`(?i)adminer|phpmyadmin|pgadmin|pgweb|mongo-express|redis-?(commander|insight)|` +
		`cloudbeaver|dbgate|sqlite-?web|kibana|mailhog|mailpit|maildev|mailcatcher|flower|rabbitmq`)
)

// chooseEndpoint decides which container serves HTTP on which port, and puts that container first.
func (b *planner) chooseEndpoint() {
	likely := b.findEndpoints()
	chosen := b.wantedEndpoint(likely)
	web := b.project.container(chosen.Container)
	if web == nil && chosen.Container != "" {
		b.AddProblem(Position{}, "compose.problem.undefined", "name", chosen.Container, "section", "services")
	}
	b.NeedsEndpoint = web == nil || chosen.Port == 0
	web = cmp.Or(web, b.project.containers[0])
	others := slices.DeleteFunc(slices.Clone(b.project.containers), func(c *container) bool { return c == web })
	b.containers = append([]*container{web}, others...)
	if b.NeedsEndpoint {
		return
	}
	b.Program.Port = chosen.Port
	b.Program.Compose.IsPortListed = b.project.record != nil && slices.Contains(b.Endpoints, chosen)
	if web.Restart != circlestate.RestartAlways && web.restartAt != (Position{}) {
		b.AddNote(web.restartAt, "compose.note.web-restarts", "name", web.Name)
	}
	web.Restart = circlestate.RestartAlways
	for _, c := range b.containers {
		if c.route != nil && c != web {
			b.AddNote(c.route.at, "compose.note.other-route", "name", c.Name)
		}
		for _, p := range c.ports {
			if p.isPublished && (!p.isSingleTCP || chosen != Endpoint{c.Name, p.number}) {
				b.AddNote(p.Position, "compose.note.port", "port", p.number, "name", c.Name)
			}
		}
	}
}

// findEndpoints sets Endpoints, and returns the likeliest: those to which Traefik sent visitors, or else
// the published ports, or else the exposed ones, or else those of the images.
func (b *planner) findEndpoints() (likely []Endpoint) {
	var published, exposed, declared []Endpoint
	for _, c := range b.project.containers {
		for _, p := range c.ports {
			if p.isSingleTCP && p.isPublished {
				published = append(published, Endpoint{c.Name, p.number})
			} else if p.isSingleTCP {
				exposed = append(exposed, Endpoint{c.Name, p.number})
			}
		}
		for _, number := range b.images[c.Name].Ports {
			declared = append(declared, Endpoint{c.Name, number})
		}
	}
	for _, group := range [][]Endpoint{published, exposed, declared} {
		for _, e := range group {
			isNew := !slices.Contains(b.Endpoints, e) && len(b.Endpoints) < maxListItems
			if isNew && !slices.Contains(otherProtocolPorts, e.Port) {
				b.Endpoints = append(b.Endpoints, e)
			}
		}
		if len(likely) == 0 {
			likely = slices.Clone(b.Endpoints)
		}
	}
	b.withoutLabels = endpointLists{all: slices.Clone(b.Endpoints), likely: likely}
	if routed := b.findRoutedEndpoints(); routed != nil {
		return routed
	}
	return likely
}

// findRoutedEndpoints returns the endpoints that Traefik's labels name, and adds them to Endpoints. An
// endpoint whose port is unknown has the port zero.
func (b *planner) findRoutedEndpoints() (routed []Endpoint) {
	for _, c := range b.project.containers {
		if c.route == nil {
			continue
		}
		ports := c.route.ports
		if len(ports) == 0 {
			ports = b.portsOf(c)
		}
		if len(ports) == 0 {
			ports = []int{0}
		}
		for _, number := range ports {
			e := Endpoint{c.Name, number}
			routed = append(routed, e)
			if number != 0 && !slices.Contains(b.Endpoints, e) {
				b.Endpoints = append(b.Endpoints, e)
			}
		}
	}
	return routed
}

// portsOf returns the ports that a container has in Endpoints.
func (b *planner) portsOf(c *container) (ports []int) {
	for _, e := range b.Endpoints {
		if e.Container == c.Name {
			ports = append(ports, e.Port)
		}
	}
	return ports
}

// wantedEndpoint completes the user's choice. A field is zero if the files leave it unclear.
func (b *planner) wantedEndpoint(likely []Endpoint) Endpoint {
	wanted := Endpoint{b.choices.Web, b.choices.Port}
	if wanted == (Endpoint{}) {
		wanted = Endpoint{b.project.extension.Web, b.project.extension.Port}
	}
	web := b.installedWebContainer()
	staysInContainer := web != nil && (wanted.Container == "" || wanted.Container == web.Name)
	if staysInContainer && wanted.Port == 0 {
		return b.keepEndpoint(web, likely, wanted.Container != "")
	}
	if wanted.Container != "" {
		return b.completeEndpoint(wanted, likely)
	}
	owners := b.containersWithPort(wanted.Port)
	if web != nil && (len(owners) == 0 || slices.Contains(owners, web.Name)) {
		return Endpoint{web.Name, wanted.Port}
	}
	guess := b.completeEndpoint(wanted, likely)
	if guess.Container == "" || guess.Port == 0 {
		return guess
	}
	if b.isGuessed(guess, wanted) && b.isDoubtful(guess) {
		return wanted
	}
	return guess
}

// isGuessed reports whether the user, who has named no container, may have meant another endpoint than e.
func (b *planner) isGuessed(e, wanted Endpoint) bool {
	if wanted.Port == 0 || len(b.containersWithPort(wanted.Port)) > 1 {
		return true
	}
	// The port may be meant for the container that has the website now, although that does not list it.
	if b.installedWebContainer() != nil {
		return true
	}
	// Or it may be meant for the program that a tool accompanies.
	return len(b.project.containers) > 1 && toolImage.MatchString(b.project.container(e.Container).ImageName)
}

// allPorts returns the ports of a container and of its image, whatever their protocols are.
func (b *planner) allPorts(c *container) []int {
	numbers := slices.Clone(b.images[c.Name].Ports)
	for _, p := range c.ports {
		numbers = append(numbers, p.number)
	}
	return numbers
}

// containersWithPort returns the names of the containers that have a port in Endpoints.
func (b *planner) containersWithPort(number int) (names []string) {
	for _, e := range b.Endpoints {
		if e.Port == number {
			names = append(names, e.Container)
		}
	}
	return names
}

// installedWebContainer returns the container that has the installed program's website, or nil.
func (b *planner) installedWebContainer() *container {
	if b.project.installed == nil {
		return nil
	}
	return b.project.container(b.project.installed.Containers()[0].Name)
}

// isDoubtful reports whether the files give a reason to think that visitors were meant to reach
// something else than an endpoint.
func (b *planner) isDoubtful(e Endpoint) bool {
	web := b.project.container(e.Container)
	isOpen := func(number int) bool {
		return slices.ContainsFunc(web.ports, func(p port) bool { return p.number == number && p.isPublished && !p.isLocal })
	}
	// Docker showed another port of the container to the network, but not this one.
	if web.route == nil && !isOpen(e.Port) && slices.ContainsFunc(b.portsOf(web), isOpen) {
		return true
	}
	return slices.ContainsFunc(b.project.containers, func(other *container) bool {
		return other != web && b.isRival(other, web, isOpen(e.Port))
	})
}

// isRival reports whether a container may be the website instead of web. isOpen says that Docker showed
// the port of web to the network.
func (b *planner) isRival(other, web *container, isOpen bool) bool {
	ports := b.allPorts(other)
	// A tool accompanies the program that the file is about, unless that is only a database or the like.
	if toolImage.MatchString(web.ImageName) {
		isNoBackend := func(number int) bool { return !slices.Contains(backendPorts, number) }
		return len(ports) == 0 || other.route != nil || slices.ContainsFunc(ports, isNoBackend)
	}
	isHTTPS := func(number int) bool { return slices.Contains(httpsPorts, number) }
	hasHTTPPort := len(b.portsOf(other)) > 0 || slices.ContainsFunc(ports, isHTTPS)
	// It has only the ports of other protocols.
	if !hasHTTPPort && len(ports) > 0 {
		return false
	}
	// Traefik's labels are a choice, and a container that web needs or resembles works for it.
	if web.route != nil || b.project.dependsOn(web, other) || other.ImageName == web.ImageName {
		return false
	}
	// A reverse proxy needs no published port.
	if other.hasProxy() && !web.hasProxy() {
		return true
	}
	return hasHTTPPort && !isOpen
}

// hasProxy reports whether the file shows that a reverse proxy other than Traefik reached the container.
func (c *container) hasProxy() bool { return c.isBehindProxy || c.env["VIRTUAL_HOST"] != nil }

// dependsOn reports whether c waits for another container, perhaps through a third one. The project must
// have no cycle.
func (p *Project) dependsOn(c, other *container) bool {
	return slices.ContainsFunc(c.DependsOn, func(d circlestate.Dependency) bool {
		return d.Container == other.Name || p.dependsOn(p.container(d.Container), other)
	})
}

// completeEndpoint fills in the fields of wanted that are zero, as far as the files make them clear.
func (b *planner) completeEndpoint(wanted Endpoint, likely []Endpoint) Endpoint {
	if len(b.project.containers) == 1 {
		wanted.Container = cmp.Or(wanted.Container, b.project.containers[0].Name)
	}
	conflicts := func(e Endpoint) bool {
		return e != Endpoint{cmp.Or(wanted.Container, e.Container), cmp.Or(wanted.Port, e.Port)}
	}
	candidates := slices.DeleteFunc(slices.Clone(likely), conflicts)
	if len(candidates) == 0 {
		candidates = slices.DeleteFunc(slices.Clone(b.Endpoints), conflicts)
	}
	if len(candidates) == 0 || slices.ContainsFunc(candidates, func(e Endpoint) bool { return e.Container != candidates[0].Container }) {
		return wanted
	}
	wanted.Container = candidates[0].Container
	if len(candidates) > 1 && b.project.container(wanted.Container).route == nil {
		candidates = slices.DeleteFunc(candidates, func(e Endpoint) bool { return !slices.Contains(usualHTTPPorts, e.Port) })
	}
	if len(candidates) == 1 {
		return candidates[0]
	}
	return wanted
}

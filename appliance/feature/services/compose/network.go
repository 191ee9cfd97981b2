package compose

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"redhen/raftnode/fsm/circlestate"
)

const (
	maxPort = 65535
	// maxListItems limits the ports, mounts, names and links of a container.
	maxListItems = 64
)

// port is a port, or the first of a range, on which a container listens.
type port struct {
	Position
	number      int
	isPublished bool // it stands under ports, and not under expose
	isSingleTCP bool
	isLocal     bool // it is published only to Docker's own machine
}

var loopbackAddress = regexp.MustCompile(`^(127\.|\[?::1\b|localhost)`)

func (l *loader) networkKeys(c *container) keys {
	return keys{
		"container_name": func(n *node) { l.addAlias(c, n, l.text(n)) },
		"hostname": func(n *node) {
			c.Hostname = l.text(n)
			l.addAlias(c, n, c.Hostname)
		},
		"networks":     func(n *node) { l.readNetworks(c, n) },
		"network_mode": l.refuseUnless("compose.problem.network", "bridge", "default"),
		"links":        func(n *node) { c.links = l.shortList(n) },
	}.with("ports expose", func(n *node) { l.readPorts(c, n) })
}

// shortList is like list for at most maxListItems.
func (l *loader) shortList(n *node) []*node {
	items := l.list(n)
	if len(items) > maxListItems {
		l.reject(n, "compose.problem.too-long", "most", maxListItems)
		return nil
	}
	return items
}

func (l *loader) addAlias(c *container, at *node, name string) {
	if !hostName.MatchString(name) || len(c.Aliases) >= maxListItems {
		l.rejectValue(at)
	} else if name != c.Name && !slices.Contains(c.Aliases, name) {
		c.Aliases = append(c.Aliases, name)
	}
}

func (l *loader) readNetworks(c *container, n *node) {
	l.AddNote(n.Position, "compose.note.networks")
	aliases := func(n *node) {
		for _, item := range l.shortList(n) {
			l.addAlias(c, item, l.text(item))
		}
	}
	for _, network := range l.mapping(n) {
		external := l.definition("networks", network.key).field("external")
		c.isBehindProxy = c.isBehindProxy || (external != nil && external.text != "false")
		l.readKeys(network, keys{"aliases": aliases}.
			with("ipv4_address ipv6_address link_local_ips", l.refuse("compose.problem.address")).
			with("interface_name mac_address driver_opts priority gw_priority use_service_name_alias", l.noEffect))
	}
}

func (l *loader) readPorts(c *container, n *node) {
	for _, item := range l.shortList(n) {
		target, protocol := item, ""
		address := cmp.Or(item.field("host_ip"), item).text
		if item.kind == kindMapping {
			l.readKeys(item, keys{
				"target":   func(n *node) { target = n },
				"protocol": func(n *node) { protocol = l.text(n) },
			}.with("name mode host_ip published app_protocol", l.noEffect))
		}
		p, ok := parsePort(l.text(target.asTyped()), protocol)
		if !ok {
			l.rejectValue(target)
			continue
		}
		p.Position = item.Position
		p.isPublished = n.key == "ports"
		p.isLocal = loopbackAddress.MatchString(address)
		c.ports = append(c.ports, p)
	}
}

// parsePort parses [[ADDRESS:]HOST_PORT:]PORT[-LAST][/PROTOCOL], of which only the container's side
// matters.
func parsePort(text, protocol string) (_ port, ok bool) {
	if before, after, found := strings.Cut(text, "/"); found {
		text, protocol = before, after
	}
	first, last, isRange := strings.Cut(text[strings.LastIndexByte(text, ':')+1:], "-")
	number, err := strconv.ParseUint(first, 10, 16)
	if isRange && err == nil {
		_, err = strconv.ParseUint(last, 10, 16)
	}
	protocol = strings.ToLower(protocol)
	isTCP := protocol == "" || protocol == "tcp"
	ok = err == nil && number > 0 && (isTCP || protocol == "udp" || protocol == "sctp")
	return port{number: int(number), isSingleTCP: isTCP && !isRange}, ok
}

// linkContainer resolves what a container says about the others.
func (l *loader) linkContainer(c *container) {
	for _, link := range c.links {
		name, alias, hasAlias := strings.Cut(l.text(link), ":")
		c.dependencies = append(c.dependencies, dependency{Dependency: circlestate.Dependency{Container: name}, at: link})
		if other := l.container(name); other != nil && hasAlias {
			l.addAlias(other, link, alias)
		}
	}
	for _, from := range c.volumesFrom {
		l.shareVolumes(c, from)
	}
	for _, d := range c.dependencies {
		other := l.container(d.Container)
		isListed := slices.ContainsFunc(c.DependsOn, func(e circlestate.Dependency) bool { return e.Container == d.Container })
		switch {
		case other == nil && !d.isOptional:
			l.reject(d.at, "compose.problem.undefined", "name", d.Container, "section", "services")
		case other != nil && !isListed:
			c.DependsOn = append(c.DependsOn, d.Dependency)
		}
		if other != nil && d.Condition == circlestate.ConditionCompleted && other.Restart == circlestate.RestartAlways {
			other.Restart = circlestate.RestartOnFailure
		}
	}
}

// checkNames refuses a container whose name another one also answers to.
func (l *loader) checkNames() {
	for _, c := range l.containers {
		isSame := func(name string) bool { return strings.EqualFold(name, c.Name) }
		for _, other := range l.containers {
			if other != c && (isSame(other.Name) || slices.ContainsFunc(other.Aliases, isSame)) {
				l.AddProblem(other.at, "compose.problem.twice", "key", c.Name)
			}
		}
	}
}

// checkOrder refuses containers that wait for each other.
func (l *loader) checkOrder() {
	hasStarted := map[string]bool{}
	isPending := func(d circlestate.Dependency) bool { return !hasStarted[d.Container] }
	for range l.containers {
		for _, c := range l.containers {
			hasStarted[c.Name] = !slices.ContainsFunc(c.DependsOn, isPending)
		}
	}
	for _, c := range l.containers {
		if !hasStarted[c.Name] {
			l.AddProblem(c.at, "compose.problem.cycle", "key", "depends_on")
		}
	}
}

package compose

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// route is what the labels of a container tell Traefik. The labels are those of its versions 1 to 3;
// see "Docker" under "Routing Configuration" in its reference.
type route struct {
	at    Position
	ports []int // zero for a port that is unreadable or does not serve plain HTTP
}

var (
	portLabel       = regexp.MustCompile(`^traefik\.(http\.services\.[^.]+\.loadbalancer\.server\.|[^.]+\.)?port$`)
	routerLabel     = regexp.MustCompile(`^traefik\.(http\.(routers|services)\.|([^.]+\.)?(frontend\.|port$))`)
	middlewareLabel = regexp.MustCompile(`^traefik\.http\.middlewares\.([^.]+)\.`)
	// guardLabel matches the labels with which Traefik 1 and caddy-docker-proxy restrict visitors.
	guardLabel = regexp.MustCompile(`^(traefik\.([^.]+\.)?frontend\.(auth|whitelist)|caddy\w*\.[\w.@]*(auth|remote_ip|client_ip))`)
	// narrowRule matches a router's rule that depends on more than the host name.
	narrowRule = regexp.MustCompile(`(?i)\b(path\w*|clientip|header\w*|method|query\w*)[(:]`)
)

// readLabels finds out where a reverse proxy sent the visitors, and names the protections that end with
// that proxy. Labels have no other effect, so nothing in them is a problem or a question.
func (l *loader) readLabels(c *container, service *node) {
	labels := l.collectLabels(service)
	isEnabled := strings.ToLower(cmp.Or(labels["traefik.enable"], &node{}).text)
	middlewares := map[string]Position{}
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		n := labels[key]
		isRouter := strings.HasPrefix(key, "traefik.") && strings.Contains(key, ".routers.")
		switch {
		case strings.HasPrefix(key, "traefik.") && isEnabled == "false":
			continue
		case guardLabel.MatchString(key):
			middlewares[guardLabel.FindString(key)] = n.Position
		case middlewareLabel.MatchString(key):
			middlewares[middlewareLabel.FindStringSubmatch(key)[1]] = n.Position
		case isRouter && strings.Contains(key, ".middlewares"):
			for _, name := range middlewareNames(n) {
				middlewares[name] = n.Position
			}
		case routerLabel.MatchString(key) && strings.HasSuffix(key, ".rule") && narrowRule.MatchString(n.text):
			l.AddNote(n.Position, "compose.note.router-rule", "name", c.Name)
		}
		c.isBehindProxy = c.isBehindProxy || strings.HasPrefix(key, "caddy")
		if routerLabel.MatchString(key) || (key == "traefik.enable" && isEnabled == "true") {
			c.route = cmp.Or(c.route, &route{at: n.Position})
			c.route.addPort(key, labels)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(middlewares)) {
		l.AddNote(middlewares[name], "compose.note.middleware", "middleware", name, "name", c.Name)
	}
}

// middlewareNames returns the middlewares of a router, without Docker as their provider.
func middlewareNames(n *node) (names []string) {
	for _, name := range strings.FieldsFunc(strings.ToLower(n.text), func(r rune) bool { return r == ',' || r == ' ' }) {
		names = append(names, strings.TrimSuffix(name, "@docker"))
	}
	for _, q := range n.unset {
		names = append(names, "${"+q.Variable+"}")
	}
	return names[:min(len(names), maxListItems)]
}

// addPort adds the port that a label names, if any.
func (r *route) addPort(key string, labels map[string]*node) {
	if !portLabel.MatchString(key) {
		return
	}
	number, err := strconv.ParseUint(strings.TrimSpace(labels[key].text), 10, 16)
	prefix := strings.TrimSuffix(key, "port")
	scheme := cmp.Or(labels[prefix+"scheme"], labels[prefix+"protocol"], &node{text: "http"})
	if err != nil || scheme.text != "http" {
		number = 0
	}
	if !slices.Contains(r.ports, int(number)) && len(r.ports) < maxListItems {
		r.ports = append(r.ports, int(number))
	}
}

// collectLabels returns the labels of a service by their keys in lower case, as Traefik compares them.
func (l *loader) collectLabels(service *node) map[string]*node {
	labels := map[string]*node{}
	if files := service.field("label_file"); files != nil && files.kind == kindList {
		for _, file := range files.items[:min(len(files.items), maxListItems)] {
			l.readLabelFile(file, labels)
		}
	}
	for _, section := range []*node{service.field("deploy").field("labels"), service.field("labels")} {
		if section == nil {
			continue
		}
		for _, n := range section.items {
			if section.kind == kindList {
				n = splitPair(n)
			}
			labels[strings.ToLower(n.key)] = n
		}
	}
	return labels
}

func (l *loader) readLabelFile(file *node, labels map[string]*node) {
	name, isInside := l.resolvePath(file.scope.dir, file.text)
	var info FileInfo
	exists := false
	if isInside {
		info, exists = l.files.Stat(name)
	}
	if !exists || !info.Mode.IsRegular() || info.Size > MaxFileBytes {
		l.AddNote(file.Position, "compose.note.label-file", "file", name)
		return
	}
	_, content, _ := l.read(file, ".", name) // reports its own problem
	values := map[string]string{}
	parseRawEnvFile(decodeText(content), values)
	for key, value := range values {
		labels[strings.ToLower(key)] = &node{Position: Position{File: name}, text: strings.Trim(value, `"' `)}
	}
}

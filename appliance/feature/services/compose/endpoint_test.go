package compose

import (
	"fmt"
	"strings"
	"testing"
)

func describeEndpoint(plan Plan) string {
	if plan.IsBlocked() {
		return fmt.Sprint(sentences(plan.Problems))
	}
	if plan.NeedsEndpoint {
		return "unclear"
	}
	return fmt.Sprint(plan.Program.Containers()[0].Name, ":", plan.Program.Port)
}

// withTwoServices returns a project with the services a and b, which have the given keys, and a database.
func withTwoServices(a, b string) folderOf {
	const text = "services:\n  a: {%s}\n  b: {%s}\n  db: {image: postgres}\nnetworks: {proxy: {external: true}}"
	return folderOf{"compose.yaml": fmt.Sprintf(text, a, b)}
}

const (
	localTool   = "image: adminer, ports: ['127.0.0.1:8081:8080']"
	routeTo3000 = "traefik.http.services.a.loadbalancer.server.port=3000"
)

func TestPlan_NeverGuessesTheWebsite(t *testing.T) {
	for _, c := range []struct{ a, b, want string }{
		{"image: a, labels: [" + routeTo3000 + "]", localTool, "a:3000"},
		{"image: a, labels: {Traefik.HTTP.Services.a.loadBalancer.server.port: '${PORT:-81}'}", localTool, "a:81"},
		{"image: a, deploy: {labels: [traefik.port=82]}", localTool, "a:82"},
		{"image: a, label_file: a.labels", localTool, "a:3000"},
		{"image: 'a:port83', labels: [traefik.enable=true]", "image: b, ports: ['8081:8080']", "a:83"},
		{"image: a, ports: ['9100:9100'], labels: [" + routeTo3000 + "]", "image: b", "a:3000"},
		{"image: a, labels: [traefik.enable=true]", "image: b, ports: [80]", "unclear"},
		{"image: a, expose: [80, 9000], labels: [traefik.enable=true]", "image: b", "unclear"},
		{"image: a, labels: ['traefik.port=${UNSET}']", "image: b, ports: [80]", "unclear"},
		{"image: a, labels: [" + routeTo3000 + ", traefik.http.services.b.loadbalancer.server.port=9001]", "image: b", "unclear"},
		{"image: a, labels: [" + routeTo3000 + ", traefik.http.services.a.loadbalancer.server.scheme=https]", "image: b", "unclear"},
		{"image: a, labels: [" + routeTo3000 + "]", "image: b, labels: [traefik.port=80]", "unclear"},
		{"image: a, labels: [" + routeTo3000 + ", traefik.enable=false]", "image: b, ports: [80]", "b:80"},

		{"image: a", localTool, "unclear"},
		{"image: a, ports: [80]", "image: adminer, labels: [traefik.port=8080]", "unclear"},
		{"image: 'a:port3000'", "image: b, ports: ['127.0.0.1:8081:8080']", "unclear"},
		{"image: a, expose: [3000]", "image: b, ports: [{target: 80, host_ip: '::1'}]", "unclear"},
		{"image: a, environment: [VIRTUAL_HOST=a.example]", "image: b, ports: [80]", "unclear"},
		{"image: a, labels: {caddy: a.example}", "image: b, ports: [80]", "unclear"},
		{"image: a, networks: [proxy]", "image: b, ports: [80]", "unclear"},
		{"image: a, ports: ['9000:9000', '127.0.0.1:8080:8080']", "image: b", "unclear"},

		{"image: 'a:port3000'", "image: b, ports: ['127.0.0.1:80:80'], depends_on: [a]", "b:80"},
		{"image: 'b:port80'", "image: 'b:port80', ports: ['127.0.0.1:80:80']", "b:80"},
		{"image: postgres", localTool, "b:8080"},
	} {
		files := withTwoServices(c.a, c.b)
		files["a.labels"] = routeTo3000
		if got := describeEndpoint(makePlan(files, Options{}, Choices{})); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestPlan_UpdateKeepsTheWebsite(t *testing.T) {
	for _, c := range []struct {
		before, after string
		chosen        Choices
		level         uint64
		want          string
	}{
		{before: "labels: [" + routeTo3000 + "]", chosen: Choices{Web: "b"}, level: 5, want: "b:8080"},
		{chosen: Choices{Web: "a", Port: 7}, level: 5, want: "a:7"},
		{before: "expose: [9100]", chosen: Choices{Web: "a", Port: 7}, level: 5, want: "a:7"},
		{before: "ports: [9100]", chosen: Choices{Web: "a", Port: 7}, want: "a:7"},
		{before: "ports: [80]", after: "ports: [81]", chosen: Choices{Web: "a"}, want: "a:81"},
		{before: "ports: [80]", after: "ports: [81]", chosen: Choices{Web: "a"}, level: 5, want: "unclear"},
		{before: "ports: [80]", after: "tty: true", chosen: Choices{Web: "a"}, want: "a:80"},
	} {
		files := withTwoServices("image: a, "+c.before, localTool)
		installed := mustPlan(t, files, Options{FormatLevel: c.level}, c.chosen).Program
		if c.after != "" {
			files = withTwoServices("image: a, "+c.after, localTool)
		}
		if got := describeEndpoint(makePlan(files, Options{Installed: &installed}, Choices{})); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestLoad_NamesTheProtectionsOfAProxy(t *testing.T) {
	project := Load(withService(`label_file: missing.labels, labels: [
    'traefik.http.routers.a.middlewares=auth@docker, home-only@file,${GUARD}',
    'traefik.http.middlewares.auth.basicauth.users=anna:hunter22',
    'traefik.http.middlewares.limit.ratelimit.average=1',
    'traefik.frontend.auth.basic=anna:hunter22',
    'caddy.basicauth.anna=hunter22',
    'traefik.http.routers.a.rule=Host(a.example) && !PathPrefix(/admin)']`), Options{})
	wantList(t, notesOf(project.Report, "middleware", "router-rule", "label-file"),
		"label-file missing.labels", "middleware ${GUARD} app", "middleware auth app", "middleware home-only@file app", "middleware limit app",
		"middleware traefik.frontend.auth app", "middleware caddy.basicauth app", "router-rule app")
	if text := fmt.Sprint(sentences(project.Notes)); strings.Contains(text, "hunter22") || len(project.Questions) > 0 {
		t.Errorf("the notes are %s, and the questions %+v", text, project.Questions)
	}
}

func TestPlan_PortAloneDoesNotChooseATool(t *testing.T) {
	files := withTwoServices("image: 'a:port8080'", localTool)
	installed := mustPlan(t, files, Options{}, Choices{Web: "a"}).Program
	wantList(t, []string{
		describeEndpoint(makePlan(files, Options{}, Choices{Port: 8080})),
		describeEndpoint(makePlan(files, Options{Installed: &installed}, Choices{Port: 8080})),
		describeEndpoint(makePlan(files, Options{Installed: &installed}, Choices{Port: 7})),
	}, "unclear", "a:8080", "a:7")
}

func TestPlan_ToolIsNotChosenForLackOfAnotherPort(t *testing.T) {
	for _, c := range []struct {
		a, b    string
		choices Choices
	}{
		{a: "image: a, ports: ['443:443']", b: localTool},
		{a: "image: a, ports: ['2222:22']", b: localTool},
		{a: "image: a, ports: ['3000-3001:3000-3001']", b: localTool},
		{a: "image: a, ports: ['443:443']", b: "image: b, ports: ['127.0.0.1:8081:8080']"},
		{a: "image: a, labels: [traefik.enable=true]", b: localTool, choices: Choices{Port: 8080}},
	} {
		if got := describeEndpoint(makePlan(withTwoServices(c.a, c.b), Options{}, c.choices)); got != "unclear" {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestPlan_UpdateThatNamesTheContainerKeepsItsPort(t *testing.T) {
	files := withTwoServices("image: a, ports: [80], labels: ["+routeTo3000+"]", "image: b")
	former := mustPlan(t, files, Options{FormatLevel: 5}, Choices{Web: "a", Port: 80}).Program
	unlisted := mustPlan(t, files, Options{}, Choices{Web: "a", Port: 7}).Program
	wantList(t, []string{
		describeEndpoint(makePlan(files, Options{Installed: &former}, Choices{Web: "a"})),
		describeEndpoint(makePlan(files, Options{Installed: &unlisted}, Choices{Web: "a"})),
	}, "a:80", "a:7")
}

func TestPlan_PortAloneDoesNotMoveTheWebsiteToAHiddenContainer(t *testing.T) {
	files := withTwoServices("image: a, ports: [80]", "image: b, expose: [8080]")
	installed := mustPlan(t, files, Options{}, Choices{}).Program
	wantList(t, []string{describeEndpoint(makePlan(files, Options{Installed: &installed}, Choices{Port: 8080}))}, "unclear")
}

func TestPlan_UpdateOfAFormerProgramFollowsItsPort(t *testing.T) {
	installed := mustPlan(t, withTwoServices("image: a, ports: [80]", "image: b"), Options{FormatLevel: 5}, Choices{}).Program
	for _, c := range []struct{ a, b, web, want, note string }{
		{a: "ports: [81]", b: "image: b", want: "a:81", note: "port-changed 80 81 a"},
		{a: "expose: [81]", b: "image: b", want: "a:81", note: "port-changed 80 81 a"},
		{a: "ports: [81]", b: "image: 'adminer:port8080'", want: "a:81", note: "port-changed 80 81 a"},
		{a: "ports: [81]", b: localTool, web: "a", want: "a:81", note: "port-changed 80 81 a"},
		{a: "ports: [9100, 8080], labels: [" + routeTo3000 + "]", b: "image: b", want: "a:8080", note: "port-changed 80 8080 a"},
		{a: "labels: [" + routeTo3000 + "]", b: "image: b", want: "a:80", note: "port-kept 80 a"},
		{a: "expose: [81]", b: localTool, want: "a:80", note: "port-kept 80 a"},
		{a: "ports: [81, 82]", b: "image: b", want: "unclear"},
	} {
		for _, level := range []uint64{5, 6} {
			plan := makePlan(withTwoServices("image: a, "+c.a, c.b), Options{Installed: &installed, FormatLevel: level}, Choices{Web: c.web})
			note := strings.Join(notesOf(plan.Report, "port-changed", "port-kept"), ", ")
			if got := describeEndpoint(plan); got != c.want || note != c.note {
				t.Errorf("%+v at level %d: got %s with the note %q", c, level, got, note)
			}
		}
	}
}

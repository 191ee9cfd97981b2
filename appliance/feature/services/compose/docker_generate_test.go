package compose

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// generator writes random projects from the values and the structures in which two loaders can differ.
type generator struct {
	*rand.Rand
	files folderOf
}

func (g generator) pick(choices ...string) string { return choices[g.IntN(len(choices))] }

// pickLine returns one line of a text.
func (g generator) pickLine(lines string) string { return g.pick(strings.Split(lines, "\n")...) }

func (g generator) oneIn(n int) bool { return g.IntN(n) == 0 }

// some returns up to most of the words, each once.
func (g generator) some(most int, words string) []string {
	all := strings.Fields(words)
	g.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:g.IntN(min(most, len(all))+1)]
}

// scalars are values of variables. YAML reads many of them as something else than text.
const scalars = `True TRUE true False yes No on off y ~ null Null 0 007 0123456 089 0o17 0x1F 0b101 1_000 +1 -0 12:30 1.0 1.10 .5 5.
	1e3 1E-7 6.02e+23 .inf .NaN 12345678901234567890 123456789012345678901234 2024-01-31 2024-1-5 2024-01-31T10:00:00Z 1.2.3 text Grüße
	'True' "0123" '' "a\tb" a#b a=b $$A x$$$$ $A x${B}y ${C:-d} ${C-d} ${A:+set} ${C:-${A:-e}} ${UNSET} ${COMPOSE_PROJECT_NAME}
	${AWS_REGION} ${AWS_ACCESS_KEY_ID:-own} 0_8 -0x1 0X1f 1__0 +.5 0.1e1 =`

// commands are lines that are split into words.
const commands = `serve --port 80
sh -c "echo \"a b\" && c"
sh -c 'a; b' ''
migrate && serve
serve 2>&1 | tee log
grep "a\.b\n" a\ b
run $$(cat a b) ` + "`c d`" + `
say “a b” —flag
set ${A} "${B}" ${UNSET}
a"b c"d`

// optionValues has the values of the keys that need no generator of their own.
var optionValues = [][2]string{
	{"image", "other:1.10\nother:${A:-2}\n${COMPOSE_PROJECT_NAME}/app\nnull"},
	{"user", "'1000'\n'0100:0100'\nnobody\nnull\n${UNSET:-www}"},
	{"working_dir", "/a\n/b/${COMPOSE_PROJECT_NAME}\nnull"},
	{"hostname", "host\nnull"},
	{"init", "True\nfalse\n'yes'\nnull"},
	{"read_only", "true\nFalse\nnull"},
	{"stop_signal", "SIGINT\nSIGQUIT\nnull"},
	{"stop_grace_period", "5s\n1m30s\nnull"},
	{"shm_size", "64m\n1gb\n134217728\nnull"},
	{"restart", "always\n'no'\nno\non-failure\nunless-stopped\nnull"},
	{"deploy", "{restart_policy: {condition: any}}\n{restart_policy: {condition: none}}\n{resources: {limits: {memory: 100M}}}"},
	{"healthcheck", "{test: a && b}\n{test: [CMD, a, b], retries: 010}\n{test: null}\n{disable: true}\n{interval: 5s, retries: 3}\n{retries: null}\nnull"},
	{"ports", "[80]\n['8000:3000', '127.0.0.1:1:81']\n[0120]\n[{target: 9000}]\n[]\nnull"},
	{"volumes", "['./a:/a']\n['./b:/a:ro', 'data:/data']\n[/a, '../shared:/s']\n[{type: bind, source: ./c, target: /data, read_only: True}]\n[!reset './d:/d']\nnull"},
	{"env_file", "a.env\nb.env\n[a.env, b.env]\n[b.env, a.env]\n[{path: a.env, required: false}]\nnull"},
	{"secrets", "[key]\n[{source: key, target: other, mode: 0440}]\n[{source: key, mode: 256}]\nnull"},
	{"configs", "[motd]\n[{source: motd, target: /etc/motd}]"},
	{"profiles", "[a]\n[b]\n[]"},
}

const dependencies = "[db]\n{db: {condition: service_healthy}}\n{db: {condition: service_started, required: false}}\nnull"

// tag usually returns nothing.
func (g generator) tag() string {
	if g.oneIn(8) {
		return g.pick("!override ", "!reset ")
	}
	return ""
}

func (g generator) environment() string {
	var text strings.Builder
	isList := g.oneIn(3)
	for _, name := range append(g.some(3, "A B C D"), g.pick("E", "F")) {
		value := g.pick(strings.Fields(scalars)...)
		switch {
		case isList && g.oneIn(4):
			fmt.Fprintf(&text, "\n      - %s", name)
		case isList:
			fmt.Fprintf(&text, "\n      - %s=%s", name, value)
		case g.oneIn(6):
			fmt.Fprintf(&text, "\n      %s: %s", name, g.pick("", "!reset null"))
		default:
			fmt.Fprintf(&text, "\n      %s: %s", name, value)
		}
	}
	return text.String()
}

func (g generator) command() string {
	if g.oneIn(2) {
		return g.pickLine(commands)
	}
	return g.pick("null", "[]", "''", "[a, '1.10', 'b c']", "['${A}', '$$B']")
}

// service returns an entry of "services". Only the first definition of a service has to name an image,
// and null is valid only in a later one.
func (g generator) service(name string, isFirst bool, extends ...string) string {
	fields := map[string]string{}
	var keys []string
	set := func(key, value string) {
		if _, exists := fields[key]; exists || (isFirst && strings.HasSuffix(value, "null")) {
			return
		}
		fields[key] = value
		keys = append(keys, key)
	}
	set("x-unused", "1")
	if isFirst {
		set("image", name)
	}
	for range g.IntN(5) {
		option := optionValues[g.IntN(len(optionValues))]
		// With a tag, null is a text.
		set(option[0], strings.Replace(g.tag()+g.pickLine(option[1]), "!override null", "null", 1))
	}
	for _, key := range g.some(2, "command entrypoint") {
		set(key, g.tag()+g.command())
	}
	if !g.oneIn(4) {
		set("environment", g.tag()+g.environment())
	}
	if name == "web" && g.oneIn(2) {
		set("depends_on", g.tag()+g.pickLine(dependencies))
	}
	if len(extends) > 0 && g.oneIn(3) {
		set("extends", g.pick(extends...))
	}
	if g.oneIn(5) {
		set("<<", "*common")
	}
	text := "  " + name + ":\n"
	for _, key := range keys {
		text += "    " + key + ": " + fields[key] + "\n"
	}
	return text
}

func (g generator) envFile(names string) string {
	var text strings.Builder
	for _, name := range g.some(3, names) {
		value := g.pick("1", "True", "0123", "", "'$B'", `"a\nb"`, "x # comment", "${A}", "x${B}", "${E:-none}", "$F")
		fmt.Fprintf(&text, "%s%s=%s\n", g.pick("", "", "export "), name, value)
	}
	return text.String()
}

// document returns a compose file whose services may use the anchor "common".
func (g generator) document(top string, services ...string) string {
	return top + "x-common: &common\n  environment: {A: " + g.pick("True", "010", "text") + "}\n  user: common\nservices:\n" + strings.Join(services, "")
}

// generateProject returns a project with the services web and db, and the names of its compose files.
func generateProject(seed uint64) (files folderOf, names []string) {
	g := generator{rand.New(rand.NewPCG(seed, 0)), folderOf{}}
	for _, dir := range []string{"", "sub/"} {
		g.files[dir+"a.env"] = g.envFile("A B D G")
		g.files[dir+"b.env"] = g.envFile("A C D G")
		g.files[dir+".env"] = g.envFile("A B C")
	}
	g.files[".env"] += g.pick("", "", "COMPOSE_PROJECT_NAME=chosen\n", "AWS_REGION=eu\n") + g.pick("", "COMPOSE_PROFILES=a\n", "COMPOSE_PROFILES=a,b\n")
	g.files["key.txt"] = "${AWS_REGION}"
	g.files["sub/base.yaml"] = g.document("", g.service("root", true), g.service("base", true, "root"))
	const base = "{file: sub/base.yaml, service: base}"

	top := g.pick("", "", "name: Book.Marks\n", "name: n${A}\n")
	top += "volumes: {data: {}}\nsecrets: {key: {file: key.txt}}\nconfigs: {motd: {content: '$A ${COMPOSE_PROJECT_NAME} $$B'}}\n"
	services := []string{g.service("web", true, "db", base)}
	isIncluded := g.oneIn(3)
	if isIncluded {
		g.files["sub/db.yaml"] = g.document(g.pick("", "name: inner\n"), g.service("db", true))
		g.files["more.yaml"] = g.document("", g.service("db", true))
		top += g.pick("include: [sub/db.yaml]\n", "include: [sub/db.yaml, more.yaml]\n", "include: [{path: [sub/db.yaml, more.yaml]}]\n")
	}
	if !isIncluded || g.oneIn(2) {
		services = append(services, g.service("db", !isIncluded, base))
	}
	g.files["compose.yaml"] = g.document(top, services...)
	names = []string{"compose.yaml"}
	for _, name := range []string{"second.yaml", "third.yaml"}[:g.IntN(3)] {
		g.files[name] = g.document(g.pick("", "", "name: later\n"), g.service("web", false, base), g.service("db", false))
		names = append(names, name)
	}
	return g.files, names
}

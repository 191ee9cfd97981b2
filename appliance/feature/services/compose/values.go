package compose

import (
	"math"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// keys maps the keys of a mapping to the functions that read their values.
type keys map[string]func(*node)

// with adds the same function for several keys, which spaces separate.
func (k keys) with(names string, read func(*node)) keys {
	for name := range strings.FieldsSeq(names) {
		k[name] = read
	}
	return k
}

// readKeys passes each field of a mapping to its function. An unknown key is a problem. Extensions,
// whose keys begin with "x-", are for other programs and for anchors.
func (l *loader) readKeys(n *node, known keys) {
	for _, f := range l.mapping(n) {
		read, isKnown := known[f.key]
		if !isKnown && !strings.HasPrefix(f.key, "x-") {
			l.AddProblem(f.Position, "compose.problem.unknown-key", "key", keyName(f))
		} else if isKnown && f.kind != kindNull {
			read(f)
		}
	}
}

// refuse returns a function that refuses a key for a reason, unless its value is false or empty.
func (l *loader) refuse(reason string) func(*node) {
	return func(n *node) {
		isEmpty := n.kind != kindScalar && len(n.items) == 0
		if isEmpty || n.kind == kindScalar && strings.EqualFold(n.text, "false") {
			l.noEffect(n)
		} else {
			l.AddProblem(n.Position, reason, "key", keyName(n))
		}
	}
}

// refuseUnless is like refuse, but the given values only have no effect.
func (l *loader) refuseUnless(reason string, harmless ...string) func(*node) {
	return func(n *node) {
		if slices.Contains(harmless, l.text(n)) {
			l.noEffect(n)
		} else {
			l.AddProblem(n.Position, reason, "key", keyName(n))
		}
	}
}

// note returns a function that adds a note about a key.
func (l *loader) note(message string) func(*node) {
	return func(n *node) { l.AddNote(n.Position, message, "key", keyName(n)) }
}

func (l *loader) noEffect(n *node) {
	l.AddNote(n.Position, "compose.note.no-effect", "key", keyName(n))
}

// reject reports a problem with a value. If variables in it are unset, it asks for those instead.
func (l *loader) reject(n *node, message string, args ...any) {
	for _, q := range n.unset {
		q.IsRequired = true
		l.ask(q)
	}
	if len(n.unset) == 0 {
		l.AddProblem(n.Position, message, append(args, "key", keyName(n))...)
	}
}

func (l *loader) rejectValue(n *node) { l.reject(n, "compose.problem.value") }

// mapping returns the fields of a mapping. A missing or empty value has none.
func (l *loader) mapping(n *node) []*node {
	if n == nil || n.kind == kindNull {
		return nil
	} else if n.kind != kindMapping {
		l.reject(n, "compose.problem.not-mapping")
		return nil
	}
	return n.items
}

// list returns the items of a list. A missing or empty value has none.
func (l *loader) list(n *node) []*node {
	if n == nil || n.kind == kindNull {
		return nil
	} else if n.kind != kindList {
		l.reject(n, "compose.problem.not-list")
		return nil
	}
	return n.items
}

// text returns a scalar, and asks for its unset variables. A missing value is empty.
func (l *loader) text(n *node) string {
	if n == nil {
		return ""
	} else if n.kind == kindList || n.kind == kindMapping {
		l.reject(n, "compose.problem.not-text")
	}
	for _, q := range n.unset {
		l.ask(q)
	}
	return n.text
}

// boolean accepts the words of YAML 1.1, as Docker Compose does. A missing value is false.
func (l *loader) boolean(n *node) bool {
	switch strings.ToLower(l.text(n)) {
	case "true", "yes", "y", "on":
		return true
	case "false", "no", "n", "off":
		return false
	}
	if n != nil {
		l.rejectValue(n)
	}
	return false
}

// number returns an integer from 0 to most.
func (l *loader) number(n *node, most int) int {
	value, err := strconv.Atoi(l.text(n.asTyped()))
	if err != nil || value < 0 || value > most {
		l.rejectValue(n)
		return 0
	}
	return value
}

// duration returns a time of up to a day.
func (l *loader) duration(n *node) time.Duration {
	d, err := time.ParseDuration(l.text(n))
	if err != nil || d < 0 || d > 24*time.Hour {
		l.rejectValue(n)
		return 0
	}
	return d
}

var sizePattern = regexp.MustCompile(`^(\d{1,13}(?:\.\d+)?) ?([kmgt]?)i?b?$`)

// parseMiB parses a size such as "512m", and rounds it up. A plain number counts bytes.
func parseMiB(text string) (int, bool) {
	m := sizePattern.FindStringSubmatch(strings.ToLower(text))
	if m == nil {
		return 0, false
	}
	number, _ := strconv.ParseFloat(m[1], 64) // the pattern admits only numbers
	exponent := map[string]int{"": -20, "k": -10, "g": 10, "t": 20}[m[2]]
	return int(min(math.Ceil(math.Ldexp(number, exponent)), 1<<24)), true
}

func (l *loader) mebibytes(n *node) int {
	size, ok := parseMiB(l.text(n))
	if !ok {
		l.rejectValue(n)
	}
	return size
}

// cleanTarget returns a path in a container at which something can be mounted.
func cleanTarget(text string) (string, bool) {
	target := path.Clean(text)
	return target, path.IsAbs(target) && target != "/" && !isWithin(target, "/dev", "/proc", "/sys")
}

// isWithin reports whether a clean path is one of the folders, or lies in one.
func isWithin(name string, folders ...string) bool {
	return slices.ContainsFunc(folders, func(dir string) bool { return name == dir || strings.HasPrefix(name, dir+"/") })
}

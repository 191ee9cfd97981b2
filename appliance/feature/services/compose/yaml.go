package compose

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"redhen/provision/text/charset"
)

// The limits of all files of a project together. A real project needs a hundredth of each.
const (
	maxDepth = 32
	// maxValues limits the YAML values, both before and after aliases are expanded.
	maxValues = 40_000
	// maxTextBytes limits the text that is read, and that aliases and variables produce.
	maxTextBytes = 8 << 20
	maxReads     = 256
)

type kind int

const (
	kindNull kind = iota
	kindScalar
	kindList
	kindMapping
)

// node is a YAML value whose aliases and variables are resolved. It is never changed.
type node struct {
	Position
	kind  kind
	key   string  // under which it stands; a list item has the key of its list
	text  string  // of a scalar
	items []*node // of a list or a mapping
	tag   string
	// typed is the text that Docker Compose makes of a number, a boolean or a date, such as "8" for 010.
	// It is empty for other values, and under the former rules.
	typed string
	// isPairList marks a mapping that Docker Compose holds as a list of NAME=VALUE.
	isPairList bool
	scope      *scope

	usesBoxVariable bool       // text has a placeholder that the box replaces at each start
	secrets         []string   // the values of the secret variables in text
	unset           []Question // the variables in text that have no value
}

// field returns the value of a key in a mapping, or nil. The receiver may be nil.
func (n *node) field(key string) *node {
	if n == nil || n.kind != kindMapping {
		return nil
	}
	i := slices.IndexFunc(n.items, func(f *node) bool { return f.key == key })
	if i < 0 {
		return nil
	}
	return n.items[i]
}

// withItems returns a list or a mapping in the place of n.
func (n *node) withItems(k kind, items ...*node) *node {
	return &node{Position: n.Position, kind: k, key: n.key, items: items, tag: n.tag, scope: n.scope}
}

// asTyped returns a scalar with the text that Docker Compose makes of it.
func (n *node) asTyped() *node {
	if n == nil || n.typed == "" {
		return n
	}
	converted := *n
	converted.text = n.typed
	return &converted
}

// withText returns a field with a fixed text in the place of n.
func (n *node) withText(key, text string) *node {
	return &node{Position: n.Position, kind: kindScalar, key: key, text: text, scope: n.scope}
}

// withKey returns n under another key.
func (n *node) withKey(key string) *node {
	renamed := *n
	renamed.key = key
	return &renamed
}

// decodeText returns a file as UTF-8 with Unix line ends.
func decodeText(content []byte) string {
	text := charset.Detect(content).Decode(content)
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
}

var (
	// webSpace matches the no-break and invisible spaces of web pages where YAML needs plain ones.
	webSpace = regexp.MustCompile(`(?m)(?:^|[:-])[ \x{a0}\x{200b}\x{feff}]+`)
	// specialSpaceInValue matches such a space that webSpace may find within a value.
	specialSpaceInValue = regexp.MustCompile(`(?m)^[^#\n]*(?::[ \x{a0}]|=).*[:-] *[\x{a0}\x{200b}\x{feff}]`)
	codeFence           = regexp.MustCompile("(?m)\\A\\s*```[a-z]*[ ]*$|^[ ]*```\\s*\\z")
	// valueMark matches what can begin a YAML value, so the matches limit the parser's memory.
	valueMark      = regexp.MustCompile(`[,\[{]|[:?-](?:\s|\x{85}|\x{2028}|\x{2029})`)
	tabIndentation = regexp.MustCompile(`(?m)^ *\t[ \t]*[^#\s]`)
	errorLine      = regexp.MustCompile(`line (\d+): `)
	unknownAnchor  = regexp.MustCompile(`unknown anchor '(.*)' referenced`)
	curlyQuoted    = regexp.MustCompile(`^[“„‘‚].*[”“’‘]$`)
)

// cleanPasted undoes what copying from a web page or a chat does to YAML. It keeps the line numbers.
func cleanPasted(text string) string {
	text = webSpace.ReplaceAllStringFunc(text, strings.NewReplacer("\u00a0", " ", "\u200b", "", "\ufeff", "").Replace)
	text = codeFence.ReplaceAllStringFunc(text, func(fence string) string { return strings.Repeat("\n", strings.Count(fence, "\n")) })
	indent := len(text)
	for line := range strings.Lines(text) {
		if content := strings.TrimSpace(line); content != "" && content[0] != '#' {
			indent = min(indent, len(line)-len(strings.TrimLeft(line, " ")))
		}
	}
	prefix := strings.Repeat(" ", indent)
	return strings.ReplaceAll(strings.TrimPrefix(text, prefix), "\n"+prefix, "\n")
}

// parse returns the documents of a YAML file.
func (l *loader) parse(file, text string, s *scope) (documents []*node) {
	if loc := specialSpaceInValue.FindStringIndex(text); loc != nil {
		l.AddNote(Position{file, 1 + strings.Count(text[:loc[1]], "\n")}, "compose.note.spaces")
	}
	text = cleanPasted(text)
	if !l.spend(&l.marksLeft, len(valueMark.FindAllStringIndex(text, maxValues+1)), Position{File: file}) {
		return nil
	}
	s.isExport = s.isExport || strings.Contains(text, "\nx-redhen:")
	decoder := yaml.NewDecoder(strings.NewReader(text))
	for {
		var document yaml.Node
		err := decoder.Decode(&document)
		if err == io.EOF {
			return documents
		} else if err != nil {
			l.reportSyntax(file, text, err)
			return nil
		}
		c := converter{loader: l, file: file, scope: s}
		for _, root := range document.Content {
			documents = append(documents, c.convert(root, "", root.Line, 0))
		}
		if l.isExhausted {
			return nil
		}
	}
}

func (l *loader) reportSyntax(file, text string, err error) {
	lineAt := func(offset int) Position { return Position{file, 1 + strings.Count(text[:max(offset, 0)], "\n")} }
	at, detail := Position{File: file}, strings.TrimPrefix(err.Error(), "yaml: ")
	if m := errorLine.FindStringSubmatch(detail); m != nil {
		at.Line, _ = strconv.Atoi(m[1]) // the pattern admits only digits
		detail = strings.TrimPrefix(detail, m[0])
	}
	if tab := tabIndentation.FindStringIndex(text); tab != nil {
		l.AddProblem(lineAt(tab[0]), "compose.problem.tab")
	} else if m := unknownAnchor.FindStringSubmatch(detail); m != nil { // the name may be a password
		l.AddProblem(lineAt(strings.Index(text, "*"+m[1])), "compose.problem.anchor")
	} else if strings.Contains(detail, "max depth") {
		l.AddProblem(at, "compose.problem.too-complex")
	} else {
		l.AddProblem(at, "compose.problem.syntax", "detail", detail)
	}
}

// converter turns the YAML values of one file into nodes.
type converter struct {
	*loader
	file  string
	scope *scope
	// ignoresTags is set within a value that has the tag !override, where Docker Compose looks for no more.
	ignoresTags bool
}

func (c converter) convert(y *yaml.Node, key string, line, depth int) *node {
	n := &node{Position: Position{c.file, line}, key: key, tag: y.Tag, scope: c.scope}
	if depth > maxDepth { // also ends an alias that contains itself
		c.exhaust(n.Position)
	}
	if !c.spend(&c.valuesLeft, 1, n.Position) || !c.spend(&c.bytesLeft, len(key)+len(y.Value), n.Position) {
		return n
	}
	if c.ignoresTags && (y.Tag == "!reset" || y.Tag == "!override") {
		n.tag = ""
	}
	c.ignoresTags = c.ignoresTags || (c.isDocker && y.Tag == "!override")
	switch {
	case y.Kind == yaml.AliasNode:
		return c.convert(y.Alias, key, line, depth+1)
	case y.Kind == yaml.SequenceNode:
		n.kind = kindList
		for _, item := range y.Content {
			if !c.isDocker || c.ignoresTags || item.Tag != "!reset" {
				n.items = append(n.items, c.convert(item, key, item.Line, depth+1))
			}
		}
	case y.Kind == yaml.MappingNode:
		n.kind = kindMapping
		n.items = c.convertFields(y, depth+1)
	case y.Tag != "!!null":
		n.kind = kindScalar
		if y.Style == 0 && curlyQuoted.MatchString(y.Value) {
			c.AddProblem(n.Position, "compose.problem.quotes")
		}
		c.interpolate(n, y.Value)
		if c.isDocker {
			n.typed = typedText(y)
		}
	}
	return n
}

// typedText returns what Docker Compose makes of a scalar that is no string, or else "".
func typedText(y *yaml.Node) string {
	var value any
	if !slices.Contains([]string{"!!bool", "!!int", "!!float", "!!timestamp"}, y.Tag) || y.Decode(&value) != nil {
		return ""
	}
	if y.Value == "-0" { // the YAML library of Docker Compose keeps the sign
		return y.Value
	}
	return fmt.Sprint(value)
}

// convertFields returns the fields of a mapping, including those that the key "<<" merges into it.
func (c converter) convertFields(y *yaml.Node, depth int) (fields []*node) {
	var merged []*node
	isSet := map[string]bool{}
	for pair := range slices.Chunk(y.Content, 2) {
		key := pair[0]
		value := c.convert(pair[1], key.Value, key.Line, depth)
		switch {
		case key.Tag == "!!merge" && value.kind == kindList:
			merged = append(merged, value.items...)
		case key.Tag == "!!merge":
			merged = append(merged, value)
		case key.Kind != yaml.ScalarNode:
			c.AddProblem(value.Position, "compose.problem.syntax", "detail", "a key must be a name")
		case isSet[key.Value]:
			c.AddProblem(value.Position, "compose.problem.twice", "key", keyName(value))
		default:
			isSet[key.Value] = true
			fields = append(fields, value)
		}
	}
	resets := map[string]int{}
	for i, f := range fields {
		if c.isDocker && f.tag == "!reset" {
			resets[f.key] = i
		}
	}
	for _, other := range merged {
		for _, f := range c.mapping(other) {
			if i, isReset := resets[f.key]; isReset { // the tag removes earlier values, but not the merged one
				fields[i] = f.withKey(f.key)
				fields[i].tag = "!override"
				delete(resets, f.key)
			} else if !isSet[f.key] {
				isSet[f.key] = true
				fields = append(fields, f)
			}
		}
	}
	return fields
}

// keyName returns the key of n for a message. A misplaced NAME=VALUE loses its value.
func keyName(n *node) string {
	name, _, _ := strings.Cut(n.key, "=")
	return name
}

package seed

import (
	"bytes"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/BurntSushi/toml"
)

// A settings file is TOML, and people type it: without a quotation mark, with those that
// an editor made of them, with a colon for the equals sign. So it is read line by line,
// each value by the TOML library, and what the library refuses as it can only be meant.
// A line that is not understood costs itself alone.

// tomlValue is one value of a file.
type tomlValue struct {
	composite any    // a list or a table; nil for a single value
	text      string // a single value, as it was typed
	line      int
	ambiguous bool // another text may be meant as well
	missing   bool // nothing stands behind the equals sign
}

// lenientParser reads a file into tables.
type lenientParser struct {
	lines      []string
	problems   *problemList
	useAliases bool // the words are those of redhen.toml, in any of their spellings
	root       *tomlTable
	current    *tomlTable // where the next line belongs
}

// parseLenientTOML reads a file. With known, keys of redhen.toml are found by what people call them.
func parseLenientTOML(b []byte, p *problemList, useAliases bool) (*tomlTable, bool) {
	if line := findExcessiveNesting(b); line > 0 {
		p.addLostSetting(Problem{Line: line, Code: CodeNestedTooDeeply})
		return nil, false
	}
	r := &lenientParser{lines: strings.Split(string(b), "\n"), problems: p, useAliases: useAliases, root: newTOMLTable("", 0, p)}
	r.current = r.root
	for i := 0; i < len(r.lines); {
		i += r.parseEntry(i)
	}
	return r.root, true
}

// parseEntry reads what begins in a line, and returns how many lines that took.
func (r *lenientParser) parseEntry(i int) (consumed int) {
	line := trimBlanks(strings.TrimLeft(r.lines[i], "> ")) // as a mail quotes
	switch {
	case strings.HasPrefix(line, settingsHeader) && strings.Contains(line, "="): // the ends of all lines were lost
		r.reportBadLine(line, i+1)
		return 1
	case line == "" || line[0] == ';' || strings.HasPrefix(line, "#") || strings.HasPrefix(line, "//") || strings.HasPrefix(line, "```") || strings.Trim(line, "{},;") == "":
		return 1
	case line[0] == '[':
		head, rest, _ := strings.Cut(line, "]")
		r.parseHeader(head, i+1)
		if rest = trimBlanks(strings.TrimLeft(rest, "]:")); rest != "" && rest[0] != '#' {
			r.reportBadLine(rest, i+1)
		}
		return 1
	}
	key, raw, ok := splitKeyValue(line)
	if first, rest, two := strings.Cut(line, " "); !ok && two && r.useAliases && topLevelKeyAliases()[normalizeKey(first)] != "" {
		key, raw, ok = first, trimBlanks(rest), true // the equals sign is missing
	}
	if !ok {
		r.reportBadLine(line, i+1)
		return 1
	}
	raw, consumed = r.joinMultilineValue(i, raw)
	v := parseValue(raw)
	v.line = i + 1
	v.ambiguous = v.ambiguous || r.problems.hasAmbiguousEncoding(i+1)
	r.storeValue(key, v)
	return consumed
}

// reportBadLine notes a line that is not understood.
func (r *lenientParser) reportBadLine(line string, number int) {
	r.current.hasBadLine = true
	r.root.badLineHasToken = r.root.badLineHasToken || slices.ContainsFunc(strings.Fields(line), looksLikeToken)
	r.problems.addLostSetting(Problem{Line: number, Code: CodeInvalidTOMLLine})
}

// isQuotedValue reports whether a line is a text between quotation marks, or a list of such.
func isQuotedValue(line string) bool {
	var doc map[string]any
	return strings.HasPrefix(strings.TrimPrefix(line, "["), `"`) && toml.Unmarshal([]byte("x = "+line), &doc) == nil
}

// containsPasswordSetting reports whether a value goes on with the setting of a password.
func containsPasswordSetting(value string) bool {
	before, _, found := strings.Cut(strings.ReplaceAll(value, "=", ":"), ":")
	words := strings.Fields(before)
	return found && len(words) > 1 && wifiKeyAliases()[normalizeKey(words[len(words)-1])] == "passphrase"
}

// splitKeyValue parts a line at its first equals sign or colon.
func splitKeyValue(line string) (key, value string, ok bool) {
	quoted := 0
	if line[0] == '"' || line[0] == '\'' { // a name of a file may hold any sign
		quoted = 1 + max(0, strings.IndexByte(line[1:], line[0]))
	}
	at := strings.IndexAny(line[quoted:], "=:")
	if at < 0 {
		return "", "", false
	}
	at += quoted
	key = strings.TrimFunc(line[:at], func(r rune) bool { return isQuote(r) || isBlank(r) })
	return key, trimBlanks(strings.TrimPrefix(line[at+1:], "=")), key != ""
}

// maxValueLines bounds how many lines one value may have.
const maxValueLines = 40

// joinMultilineValue joins the lines of a value that goes over several: a list, or a text between
// three quotation marks. One without an end is the line alone.
func (r *lenientParser) joinMultilineValue(i int, raw string) (string, int) {
	isTerminated := func(s string) bool {
		return strings.Count(s, "[")+strings.Count(s, "{") <= strings.Count(s, "]")+strings.Count(s, "}")
	}
	switch {
	case raw == "" && i+1 < len(r.lines) && isQuotedValue(trimBlanks(r.lines[i+1])): // a mail has broken a long line
		return trimBlanks(r.lines[i+1]), 2
	case raw == "":
		return raw, 1
	case strings.HasPrefix(raw, `"""`), strings.HasPrefix(raw, `'''`):
		isTerminated = func(s string) bool { return strings.Count(s, raw[:3]) > 1 }
	case raw[0] != '[' && raw[0] != '{':
		return raw, 1
	}
	joined := raw
	for n := 1; n <= maxValueLines; n++ {
		if isTerminated(joined) {
			return joined, n
		}
		if i+n == len(r.lines) {
			break
		}
		joined += "\n" + r.lines[i+n]
	}
	return raw, 1
}

// parseValue reads what stands behind the equals sign.
func parseValue(raw string) (v tomlValue) {
	if raw == "" || raw[0] == '#' {
		return tomlValue{missing: true}
	}
	var doc map[string]any
	if toml.Unmarshal([]byte("x = "+raw), &doc) != nil {
		v.text, v.ambiguous = parseMalformedString(raw)
		v.ambiguous = v.ambiguous || unquote(v.text) != v.text || containsPasswordSetting(v.text)
		return v
	}
	switch x := doc["x"].(type) {
	case []any, []map[string]any, map[string]any:
		v.composite = x
	case string:
		if v.text = x; strings.ContainsAny(x, escapedControlChars) && !strings.Contains(raw, "\n") {
			v.text, _ = parseMalformedString(raw) // the backslash of "my\new" is a part of it: nothing here has two lines
		}
	default: // a number, a day: a password may look so
		v.text, _, _ = strings.Cut(raw, "#")
		v.ambiguous = v.text != raw && v.text == trimBlanks(v.text) // a remark stands apart
		v.text = trimBlanks(v.text)
	}
	return v
}

// escapedControlChars are what TOML makes of \b, \t, \n, \f and \r.
const escapedControlChars = "\b\t\n\f\r"

// parseMalformedString reads a text that is no TOML: between quotation marks of any kind, or without. It
// is unsure where a mark is alone, and where a # may begin a remark or be a part of it.
func parseMalformedString(raw string) (text string, ambiguous bool) {
	s := strings.TrimRightFunc(raw, func(r rune) bool { return isBlank(r) || r == ',' || r == ';' })
	first, size := utf8.DecodeRuneInString(s)
	if !isQuote(first) {
		last, end := utf8.DecodeLastRuneInString(s)
		if isQuote(last) {
			return trimBlanks(s[:len(s)-end]), true
		}
		text, _, _ = strings.Cut(s, " # ")
		return trimBlanks(text), strings.Contains(s, "#") || s != trimBlanks(raw)
	}
	s = s[size:]
	for i, r := range s {
		rest := trimBlanks(s[i+utf8.RuneLen(r):])
		if isQuote(r) && (rest == "" || rest[0] == '#') {
			if strings.ContainsRune("«»‹›", first) || strings.ContainsRune("«»‹›", r) { // they stand apart from the text
				return trimBlanks(s[:i]), false
			}
			return s[:i], strings.Contains(s[:i], `\\`) || strings.Contains(s[:i], `\"`)
		}
	}
	return trimBlanks(s), true
}

// isQuote tells the quotation marks of all editors.
func isQuote(r rune) bool {
	return strings.ContainsRune("\"'`´“”„‟«»‹›‘’‚‛″′＂", r)
}

// isBlank tells what nobody sees.
func isBlank(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }

func trimBlanks(s string) string { return strings.TrimFunc(s, isBlank) }

// findExcessiveNesting returns the line where a file nests deeper than any settings file does, 0
// for none: on 64 KiB of opened braces the decoder would work for minutes. Comments
// apart it does not look at quotes: no honest value is full of brackets or dots either.
func findExcessiveNesting(b []byte) int {
	const maxDepth, maxDots = 30, 80
	depth, n := 0, 0
	for line := range bytes.Lines(b) {
		n++
		if bytes.HasPrefix(bytes.TrimLeft(line, " \t"), []byte("#")) {
			continue
		}
		if bytes.Count(line, []byte(".")) > maxDots {
			return n
		}
		for _, c := range line {
			switch c {
			case '[', '{':
				depth++
			case ']', '}':
				depth = max(0, depth-1)
			}
			if depth > maxDepth {
				return n
			}
		}
	}
	return 0
}

// Package contentline reads and writes the lines that iCalendar (RFC 5545 §3.1) and vCard (2.1, RFC 2426,
// RFC 6350) are made of. It reads what programs really write, and writes the one form that all read.
package contentline

import (
	"slices"
	"strings"
)

// Component is what stands between a BEGIN and its END.
type Component struct {
	// Name is in capitals: "VEVENT".
	Name     string
	Props    []Property
	Children []*Component
	// Truncated says that its END is missing.
	Truncated bool
}

// Property is one line, unfolded, in UTF-8.
type Property struct {
	// Group is the "item1" of "item1.TEL"; Name is in capitals.
	Group, Name string
	// RawParams are as they were written, each behind its semicolon.
	RawParams string
	// Value still has its backslashes; see Text.
	Value string
}

// Param is a parameter of a line. One of vCard 2.1, such as the CELL of "TEL;CELL", has no Name.
type Param struct {
	// Name is in capitals; Value is as it was written, with quotes and commas.
	Name, Value string
}

// Get returns the first line of a name, the zero one when there is none.
func (p *Component) Get(name string) Property {
	for _, l := range p.Props {
		if l.Name == name {
			return l
		}
	}
	return Property{}
}

// GetAll returns the lines of a name.
func (p *Component) GetAll(name string) (all []Property) {
	for _, l := range p.Props {
		if l.Name == name {
			all = append(all, l)
		}
	}
	return all
}

// Set gives the first line of a name this value and no parameters; it adds the line when there is none.
func (p *Component) Set(name, value string) {
	if i := slices.IndexFunc(p.Props, func(l Property) bool { return l.Name == name }); i >= 0 {
		p.Props[i] = Property{Name: name, Value: value}
		return
	}
	p.Props = append(p.Props, Property{Name: name, Value: value})
}

// maxItemsPerLine is how many parameters and fields of one line count: each takes far more memory than its semicolon.
const maxItemsPerLine = 100

// Parameters returns the parameters in their order.
func (l Property) Parameters() (all []Param) {
	for rest := l.RawParams; rest != "" && len(all) < maxItemsPerLine; {
		end := 1 + indexOutsideQuotes(rest[1:], ';')
		name, value, named := strings.Cut(rest[1:end], "=")
		if !named {
			name, value = "", name
		}
		if rest = rest[end:]; value != "" {
			all = append(all, Param{strings.ToUpper(strings.TrimSpace(name)), value})
		}
	}
	return all
}

// ParamValue returns the values of all parameters of a name, with commas between them and without quotes.
func (l Property) ParamValue(name string) string {
	var values []string
	for _, p := range l.Parameters() {
		if p.Name == name {
			values = append(values, strings.TrimSpace(strings.ReplaceAll(p.Value, `"`, "")))
		}
	}
	return strings.Join(values, ",")
}

// WithParams returns the line with these parameters in the place of its own.
func (l Property) WithParams(params []Param) Property {
	var b strings.Builder
	for _, p := range params {
		if b.WriteByte(';'); p.Name != "" {
			b.WriteString(p.Name + "=")
		}
		b.WriteString(p.Value)
	}
	l.RawParams = b.String()
	return l
}

// indexOutsideQuotes returns the place of the first c outside of quotes, else the length of s.
func indexOutsideQuotes(s string, c byte) int {
	quoted := false
	for i := range len(s) {
		if s[i] == c && !quoted {
			return i
		}
		quoted = quoted != (s[i] == '"')
	}
	return len(s)
}

// Text returns the value as people read it, without space around it. It holds no memory of the file.
func (l Property) Text() string { return unescapeFields(l.Value, false)[0] }

// Fields returns the texts between the semicolons of the value; at least n, the last of them empty if need be.
func (l Property) Fields(n int) []string {
	all := unescapeFields(l.Value, true)
	return append(all, make([]string, max(n-len(all), 0))...)
}

func unescapeFields(value string, split bool) (all []string) {
	var b []byte
	for i := 0; i < len(value); i++ {
		switch c := value[i]; {
		case c == ';' && split && len(all) < maxItemsPerLine:
			all, b = append(all, strings.TrimSpace(string(b))), b[:0]
		case c != '\\' || i+1 == len(value):
			b = append(b, c)
		case value[i+1] == 'n' || value[i+1] == 'N':
			b, i = append(b, '\n'), i+1
		case strings.IndexByte(`\;,:"`, value[i+1]) >= 0:
			b, i = append(b, value[i+1]), i+1
		default:
			b = append(b, c)
		}
	}
	return append(all, strings.TrimSpace(string(b)))
}

// Escape returns a text as a value.
func Escape(text string) string {
	return strings.NewReplacer(`\`, `\\`, ";", `\;`, ",", `\,`, "\n", `\n`).Replace(text)
}

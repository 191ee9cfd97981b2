// Package contentline reads and writes the content lines of iCalendar (RFC 5545 §3.1) and vCard
// (2.1, RFC 2426, RFC 6350). The parser accepts the variations that real programs produce. The
// writer produces a single form that all programs can read.
package contentline

import (
	"slices"
	"strings"
)

// Component is the content between a BEGIN line and its END line in an iCalendar or vCard file.
type Component struct {
	// Name is in upper case, for example "VEVENT".
	Name     string
	Props    []Property
	Children []*Component
	// IsEndLineMissing is true if the END line is missing.
	IsEndLineMissing bool
}

// Property is one content line, unfolded and in UTF-8.
type Property struct {
	// Group is the prefix of a grouped property, such as "item1" in "item1.TEL". Name is in upper
	// case.
	Group, Name string
	// RawParams holds the parameters as they were written, each preceded by a semicolon.
	RawParams string
	// Value still contains its backslash escapes. See [Property.Text].
	Value string
}

// Param is a parameter of a property. A vCard 2.1 parameter, such as CELL in "TEL;CELL", has no
// Name.
type Param struct {
	// Name is in upper case. Value is as it was written, including quotes and commas.
	Name, Value string
}

// FirstProperty returns the first property with the given name, or the zero Property if there is none.
func (c *Component) FirstProperty(name string) Property {
	for _, l := range c.Props {
		if l.Name == name {
			return l
		}
	}
	return Property{}
}

// AllProperties returns all properties with the given name.
func (c *Component) AllProperties(name string) (all []Property) {
	for _, l := range c.Props {
		if l.Name == name {
			all = append(all, l)
		}
	}
	return all
}

// SetProperty sets the value of the first property with the given name and removes its parameters. It adds
// the property if there is none.
func (c *Component) SetProperty(name, value string) {
	c.ReplaceProperty(Property{Name: name, Value: value})
}

// ReplaceProperty puts l in the place of the first property with the same name. It adds l if there is none.
func (c *Component) ReplaceProperty(l Property) {
	if i := slices.IndexFunc(c.Props, func(old Property) bool { return old.Name == l.Name }); i >= 0 {
		c.Props[i] = l
		return
	}
	c.Props = append(c.Props, l)
}

// RemoveProperties deletes all properties with one of the given names.
func (c *Component) RemoveProperties(names ...string) {
	c.Props = slices.DeleteFunc(c.Props, func(l Property) bool { return slices.Contains(names, l.Name) })
}

// Clone returns a deep copy of the component.
func (c *Component) Clone() *Component {
	clone := &Component{Name: c.Name, Props: slices.Clone(c.Props)}
	for _, inner := range c.Children {
		clone.Children = append(clone.Children, inner.Clone())
	}
	return clone
}

// maxParamsOrFieldsPerLine limits the number of parameters and of value fields that are parsed from one
// line. Each of them takes far more memory than its semicolon in the input.
const maxParamsOrFieldsPerLine = 100

// Parameters returns the parsed parameters in order.
func (l Property) Parameters() (all []Param) {
	for rest := l.RawParams; rest != "" && len(all) < maxParamsOrFieldsPerLine; {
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

// ParamValue returns the values of all parameters with the given name, separated by commas and
// without quotes.
func (l Property) ParamValue(name string) string {
	var values []string
	for _, p := range l.Parameters() {
		if p.Name == name {
			values = append(values, strings.TrimSpace(strings.ReplaceAll(p.Value, `"`, "")))
		}
	}
	return strings.Join(values, ",")
}

// WithParams returns a copy of the property with its parameters replaced.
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

// WithoutParams returns a copy of the property without the parameters of the given names.
func (l Property) WithoutParams(names ...string) Property {
	return l.WithParams(slices.DeleteFunc(l.Parameters(), func(p Param) bool { return slices.Contains(names, p.Name) }))
}

// indexOutsideQuotes returns the index of the first c that is outside quotes, or len(s) if there is
// none.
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

// Text returns the unescaped value without surrounding white space. The result is a copy, so
// keeping it does not keep the text of the parsed file in memory.
func (l Property) Text() string { return unescapeFields(l.Value, false)[0] }

// SplitValue splits the value at semicolons and unescapes each field. It pads the result with empty
// strings to at least n fields.
func (l Property) SplitValue(n int) []string {
	all := unescapeFields(l.Value, true)
	return append(all, make([]string, max(n-len(all), 0))...)
}

func unescapeFields(value string, split bool) (all []string) {
	var b []byte
	for i := 0; i < len(value); i++ {
		switch c := value[i]; {
		case c == ';' && split && len(all) < maxParamsOrFieldsPerLine:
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

// Escape escapes text for use as a property value.
func Escape(text string) string {
	return strings.NewReplacer(`\`, `\\`, ";", `\;`, ",", `\,`, "\n", `\n`).Replace(text)
}

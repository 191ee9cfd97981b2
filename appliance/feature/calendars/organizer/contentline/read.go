package contentline

import (
	"errors"
	"slices"
	"strings"
)

// ErrTooManyLines means that a file has more lines than the caller allows.
var ErrTooManyLines = errors.New("contentline: too many lines")

// maxNestingDepth limits how deeply components are nested. A calendar needs four levels.
const maxNestingDepth = 8

// Parse returns the top-level components of an iCalendar or vCard file, or none if the file has
// another format. It accepts any charset, any line ending, empty lines, lower-case names and
// QUOTED-PRINTABLE. It ignores text outside all components. The limit maxLines bounds the memory
// use, which is about 100 bytes per line in addition to the text.
func Parse(file []byte, maxLines int) ([]*Component, error) {
	props, err := readProps(file, maxLines)
	if err != nil {
		return nil, err
	}
	open := componentStack{{}}
	for _, l := range props {
		switch parent := open[len(open)-1]; l.Name {
		case "BEGIN":
			open.beginComponent(strings.ToUpper(strings.TrimSpace(l.Value)))
		case "END":
			open.endComponent(strings.ToUpper(strings.TrimSpace(l.Value)))
		default:
			parent.Props = append(parent.Props, l)
		}
	}
	return open[0].Children, nil
}

// componentStack holds the components that have begun but not ended. Its first element represents
// the file itself.
type componentStack []*Component

func (s componentStack) lastIndexOf(name string) int {
	for i := len(s) - 1; i > 0; i-- {
		if s[i].Name == name {
			return i
		}
	}
	return 0
}

// beginComponent opens a component for a BEGIN line. If a component with the same name is still
// open, its END line is missing, so it is closed with IsEndLineMissing still set. The exception is
// a card that vCard 2.1 nests in another card as the value of an AGENT property.
func (s *componentStack) beginComponent(name string) {
	parent := (*s)[len(*s)-1]
	agent := len(parent.Props) > 0 && parent.Props[len(parent.Props)-1].Name == "AGENT"
	switch at := s.lastIndexOf(name); {
	case name == "VCALENDAR", name == "VCARD" && !agent:
		*s = (*s)[:1]
	case at > 0 && !agent:
		*s = (*s)[:at]
	case slices.Contains([]string{"VEVENT", "VTODO", "VJOURNAL", "VTIMEZONE"}, name):
		*s = (*s)[:s.lastIndexOf("VCALENDAR")+1]
	}
	*s = (*s)[:min(len(*s), maxNestingDepth)]
	p := &Component{Name: name, IsEndLineMissing: true}
	parent = (*s)[len(*s)-1]
	parent.Children, *s = append(parent.Children, p), append(*s, p)
}

func (s *componentStack) endComponent(name string) {
	if at := s.lastIndexOf(name); at > 0 {
		(*s)[at].IsEndLineMissing, *s = false, (*s)[:at]
	}
}

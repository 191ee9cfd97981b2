package contentline

import (
	"errors"
	"slices"
	"strings"
)

// ErrTooManyLines says that a file has more lines than the caller allows.
var ErrTooManyLines = errors.New("vtext: too many lines")

// maxNestingDepth is how far parts stand inside each other; a calendar needs four.
const maxNestingDepth = 8

// Parse returns the outermost parts of a file, none when it is of another kind. It takes any coding
// of letters, any line end, empty lines, small names and QUOTED-PRINTABLE; what stands outside
// of all parts is passed over. maxLines bounds its memory: about 100 bytes each, beside the text.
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

// A nest is the parts that have begun and not ended, behind one that stands for the file.
type componentStack []*Component

func (n componentStack) lastIndexOf(name string) int {
	for i := len(n) - 1; i > 0; i-- {
		if n[i].Name == name {
			return i
		}
	}
	return 0
}

// beginComponent opens a part. One of the same name that is still open was cut, unless this is its AGENT (vCard 2.1).
func (n *componentStack) beginComponent(name string) {
	parent := (*n)[len(*n)-1]
	agent := len(parent.Props) > 0 && parent.Props[len(parent.Props)-1].Name == "AGENT"
	switch at := n.lastIndexOf(name); {
	case name == "VCALENDAR", name == "VCARD" && !agent:
		*n = (*n)[:1]
	case at > 0 && !agent:
		*n = (*n)[:at]
	case slices.Contains([]string{"VEVENT", "VTODO", "VJOURNAL", "VTIMEZONE"}, name):
		*n = (*n)[:n.lastIndexOf("VCALENDAR")+1]
	}
	*n = (*n)[:min(len(*n), maxNestingDepth)]
	p := &Component{Name: name, Truncated: true}
	parent = (*n)[len(*n)-1]
	parent.Children, *n = append(parent.Children, p), append(*n, p)
}

func (n *componentStack) endComponent(name string) {
	if at := n.lastIndexOf(name); at > 0 {
		(*n)[at].Truncated, *n = false, (*n)[:at]
	}
}

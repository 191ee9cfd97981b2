package contentline

import (
	"errors"
	"slices"
	"strings"
)

// ErrTooLong says that a file has more lines than the caller allows.
var ErrTooLong = errors.New("vtext: too many lines")

// maxDepth is how far parts stand inside each other; a calendar needs four.
const maxDepth = 8

// Read returns the outermost parts of a file, none when it is of another kind. It takes any coding
// of letters, any line end, empty lines, small names and QUOTED-PRINTABLE; what stands outside
// of all parts is passed over. maxLines bounds its memory: about 100 bytes each, beside the text.
func Read(file []byte, maxLines int) ([]*Part, error) {
	props, err := readProps(file, maxLines)
	if err != nil {
		return nil, err
	}
	open := nest{{}}
	for _, l := range props {
		switch in := open[len(open)-1]; l.Name {
		case "BEGIN":
			open.begin(strings.ToUpper(strings.TrimSpace(l.Value)))
		case "END":
			open.end(strings.ToUpper(strings.TrimSpace(l.Value)))
		default:
			in.Props = append(in.Props, l)
		}
	}
	return open[0].Parts, nil
}

// A nest is the parts that have begun and not ended, behind one that stands for the file.
type nest []*Part

func (n nest) find(name string) int {
	for i := len(n) - 1; i > 0; i-- {
		if n[i].Name == name {
			return i
		}
	}
	return 0
}

// begin opens a part. One of the same name that is still open was cut, unless this is its AGENT (vCard 2.1).
func (n *nest) begin(name string) {
	in := (*n)[len(*n)-1]
	agent := len(in.Props) > 0 && in.Props[len(in.Props)-1].Name == "AGENT"
	switch at := n.find(name); {
	case name == "VCALENDAR", name == "VCARD" && !agent:
		*n = (*n)[:1]
	case at > 0 && !agent:
		*n = (*n)[:at]
	case slices.Contains([]string{"VEVENT", "VTODO", "VJOURNAL", "VTIMEZONE"}, name):
		*n = (*n)[:n.find("VCALENDAR")+1]
	}
	*n = (*n)[:min(len(*n), maxDepth)]
	p := &Part{Name: name, Cut: true}
	in = (*n)[len(*n)-1]
	in.Parts, *n = append(in.Parts, p), append(*n, p)
}

func (n *nest) end(name string) {
	if at := n.find(name); at > 0 {
		(*n)[at].Cut, *n = false, (*n)[:at]
	}
}

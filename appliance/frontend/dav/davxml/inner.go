package davxml

import "strings"

// InnerXML returns the content of the element as self-contained XML, in which each element declares
// its own namespace. Text that is mixed with child elements is moved before them. Attributes that
// have a namespace are dropped.
func (e *Element) InnerXML() string {
	var b strings.Builder
	e.writeInnerXML(&b)
	return b.String()
}

func (e *Element) writeInnerXML(b *strings.Builder) {
	if e.FirstChild() != nil {
		b.WriteString(EscapeText(e.Text()))
	} else if e != nil {
		b.WriteString(EscapeText(string(e.text)))
	}
	for _, c := range e.ValidChildren() {
		b.WriteString("<" + c.Name.Local + ` xmlns="` + EscapeText(c.Name.Space) + `"`)
		seen := map[string]bool{"xmlns": true}
		for _, a := range c.Attrs {
			if a.Name.Space == "" && !seen[a.Name.Local] && !strings.Contains(a.Name.Local, ":") {
				seen[a.Name.Local] = true
				b.WriteString(" " + a.Name.Local + `="` + EscapeText(a.Value) + `"`)
			}
		}
		b.WriteString(">")
		c.writeInnerXML(b)
		b.WriteString("</" + c.Name.Local + ">")
	}
}

// ValidChildren returns the child elements, except those whose names could not be written back as
// XML.
func (e *Element) ValidChildren() (all []*Element) {
	if e == nil {
		return nil
	}
	for _, c := range e.Children {
		if isValidElementName(c.Name) {
			all = append(all, c)
		}
	}
	return all
}

// InnerText returns the text of a fragment that [Element.InnerXML] returned.
func InnerText(inner string) string {
	e, _ := parseDocument([]byte("<a>" + inner + "</a>"))
	return e.Text()
}

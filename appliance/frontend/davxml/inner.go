package davxml

import "strings"

// InnerXML returns what is in the element as XML that can stand anywhere: each element names its own namespace.
// Text beside elements comes before them, and attributes of other namespaces are dropped.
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

// ValidChildren returns the children, but for those whose names could not be written again.
func (e *Element) ValidChildren() (all []*Element) {
	if e == nil {
		return nil
	}
	for _, c := range e.Children {
		if isWritableName(c.Name) {
			all = append(all, c)
		}
	}
	return all
}

// InnerText returns the text of what Inner has returned.
func InnerText(inner string) string {
	e, _ := parseDocument([]byte("<a>" + inner + "</a>"))
	return e.Text()
}

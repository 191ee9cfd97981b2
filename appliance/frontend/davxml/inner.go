package davxml

import "strings"

// Inner returns what is in the element as XML that can stand anywhere: each element names its own namespace.
// Text beside elements comes before them, and attributes of other namespaces are dropped.
func (e *Element) Inner() string {
	var b strings.Builder
	e.writeInner(&b)
	return b.String()
}

func (e *Element) writeInner(b *strings.Builder) {
	if e.First() != nil {
		b.WriteString(Text(e.Text()))
	} else if e != nil {
		b.WriteString(Text(string(e.text)))
	}
	for _, c := range e.Elements() {
		b.WriteString("<" + c.Name.Local + ` xmlns="` + Text(c.Name.Space) + `"`)
		seen := map[string]bool{"xmlns": true}
		for _, a := range c.Attrs {
			if a.Name.Space == "" && !seen[a.Name.Local] && !strings.Contains(a.Name.Local, ":") {
				seen[a.Name.Local] = true
				b.WriteString(" " + a.Name.Local + `="` + Text(a.Value) + `"`)
			}
		}
		b.WriteString(">")
		c.writeInner(b)
		b.WriteString("</" + c.Name.Local + ">")
	}
}

// Elements returns the children, but for those whose names could not be written again.
func (e *Element) Elements() (all []*Element) {
	if e == nil {
		return nil
	}
	for _, c := range e.Children {
		if writable(c.Name) {
			all = append(all, c)
		}
	}
	return all
}

// Plain returns the text of what Inner has returned.
func Plain(inner string) string {
	e, _ := parse([]byte("<a>" + inner + "</a>"))
	return e.Text()
}

package pagetest

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/html"
)

// Element is an element of a page.
type Element struct{ node *html.Node }

// implicitRoles holds the roles that tags have without a role attribute (ARIA in HTML, section 4).
var implicitRoles = map[string]string{
	"a": "link", "button": "button", "h1": "heading", "h2": "heading", "h3": "heading", "textarea": "textbox",
	"li": "listitem", "tr": "row", "option": "option", "nav": "navigation", "main": "main", "dialog": "dialog", "img": "img",
}

// Attr returns the value of an attribute, or "" if the element does not have it.
func (e Element) Attr(name string) string {
	for _, a := range e.node.Attr {
		if a.Key == name {
			return a.Val
		}
	}
	return ""
}

// Text returns the text inside the element, with one space between words.
func (e Element) Text() string {
	var words []string
	for n := range e.node.Descendants() {
		if n.Type == html.TextNode {
			words = append(words, strings.Fields(n.Data)...)
		}
	}
	return strings.Join(words, " ")
}

// name approximates the accessible name of the element.
func (e Element) name() string { return cmp.Or(e.Attr("aria-label"), e.Attr("alt"), e.Text()) }

func (r Response) findAll(role, name string) (found []Element) {
	root, _ := html.Parse(strings.NewReader(r.Body)) // only reading can fail
	for n := range root.Descendants() {
		e := Element{n}
		if n.Type == html.ElementNode && cmp.Or(e.Attr("role"), implicitRoles[n.Data]) == role && Contains(e.name(), name) {
			found = append(found, e)
		}
	}
	return found
}

// Has reports whether the page has an element with an ARIA role, such as "button", "link",
// "heading" or "alert", whose label or text contains name.
func (r Response) Has(role, name string) bool { return len(r.findAll(role, name)) > 0 }

// Find returns the element that [Response.Has] finds, and stops the test if there is none. Of
// several elements, it returns the first with the shortest name.
func (r Response) Find(role, name string) Element {
	r.t.Helper()
	found := r.findAll(role, name)
	if len(found) == 0 {
		r.t.Fatalf("want a %s named %q in %v", role, name, r)
	}
	return slices.MinFunc(found, func(a, b Element) int { return len(a.name()) - len(b.name()) })
}

// Click follows the link with the given name.
func (r Response) Click(link string) Response {
	r.t.Helper()
	return r.browser.Get(r.resolve(r.Find("link", link).Attr("href")))
}

// Submit presses the button with the given name. It posts the button's value, the hidden fields of
// its form, and the typed fields, which alternate between names and values.
func (r Response) Submit(button string, typed ...string) Response {
	r.t.Helper()
	pressed, values := r.Find("button", button), url.Values{}
	form := pressed
	for form.node.Data != "form" {
		if form.node = form.node.Parent; form.node == nil {
			r.t.Fatalf("the button %q is outside all forms in %v", button, r)
		}
	}
	for n := range form.node.Descendants() {
		if e := (Element{n}); e.Attr("name") != "" && (e == pressed || e.Attr("type") == "hidden") {
			values.Add(e.Attr("name"), e.Attr("value"))
		}
	}
	for pair := range slices.Chunk(typed, 2) {
		values.Set(pair[0], pair[1])
	}
	return r.browser.PostBody(r.resolve(cmp.Or(pressed.Attr("formaction"), form.Attr("action"))), formContentType, strings.NewReader(values.Encode()))
}

// resolve returns the target of a reference on the page.
func (r Response) resolve(ref string) string {
	r.t.Helper()
	target, err := r.url.Parse(ref)
	if err != nil {
		r.t.Fatal(err)
	}
	return target.String()
}

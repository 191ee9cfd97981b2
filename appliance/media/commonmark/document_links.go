package commonmark

import (
	"cmp"
	"html"
	"net/url"
	"slices"
	"strings"

	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/util"
)

// linkSchemes lists the schemes that a link in a document may have.
var linkSchemes = []string{"http", "https", "mailto", "tel"}

// resolve returns the URL for a link destination, or "" if the link is not allowed. filePath is set
// if the destination names a file.
func (d *documentBuilder) resolve(destination []byte) (target, filePath string) {
	d.linkBytes += len(destination)
	to := string(util.URLEscape(destination, true))
	u, err := url.Parse(to)
	switch {
	case err != nil:
		return "", ""
	case slices.Contains(linkSchemes, u.Scheme):
		return to, ""
	case u.Scheme != "":
		return "", ""
	case u.Host != "":
		return "https:" + to, ""
	case strings.HasPrefix(u.Path, "www."):
		return "https://" + to, ""
	case u.Path != "":
		return d.options.PageURL(u.Path), u.Path
	case u.Fragment != "":
		return "#" + idPrefix + u.EscapedFragment(), ""
	}
	return "", ""
}

func (d *documentBuilder) prepareLink(n *ast.Link) {
	target, _ := d.resolve(n.Destination)
	d.linkBytes += len(n.Title)
	if target != "" {
		n.Destination = []byte(target)
		n.SetAttributeString("rel", []byte("noreferrer"))
		return
	}
	parent := n.Parent()
	for n.HasChildren() {
		parent.InsertBefore(parent, n, n.FirstChild())
	}
	parent.RemoveChild(parent, n)
}

func (d *documentBuilder) prepareAutoLink(n *ast.AutoLink) {
	scheme, _, _ := strings.Cut(strings.ToLower(string(n.URL(d.Source))), ":")
	if n.AutoLinkType == ast.AutoLinkEmail || slices.Contains(linkSchemes, scheme) {
		n.SetAttributeString("rel", []byte("noreferrer"))
		return
	}
	n.Parent().ReplaceChild(n.Parent(), n, &markup{html: html.EscapeString(string(n.Label(d.Source)))})
}

// prepareImage shows an image from the user's files. Any other image becomes a link, because loading
// it would tell its server who reads the document, and when.
func (d *documentBuilder) prepareImage(n *ast.Image) {
	target, filePath := d.resolve(n.Destination)
	imageURL := ""
	if filePath != "" {
		imageURL = d.options.ImageURL(filePath)
	}
	description := d.text(n)
	shown := html.EscapeString(cmp.Or(description, target))
	switch {
	case imageURL != "":
		shown = `<img src="` + html.EscapeString(imageURL) + `" alt="` + html.EscapeString(description) + `" loading="lazy">`
	case target != "" && !isInsideLink(n):
		shown = `<a href="` + html.EscapeString(target) + `" rel="noreferrer">` + shown + "</a>"
	}
	d.linkBytes += len(shown)
	n.Parent().ReplaceChild(n.Parent(), n, &markup{html: shown})
}

func isInsideLink(n ast.Node) bool {
	for parent := n.Parent(); parent != nil; parent = parent.Parent() {
		if parent.Kind() == ast.KindLink {
			return true
		}
	}
	return false
}

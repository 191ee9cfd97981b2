// Package sitecheck tells the editors of a website which parts of it visitors cannot see or use, and
// what to do about that. It searches pages and scripts for known patterns and runs nothing, so it
// can miss a problem or report code that is never used.
package sitecheck

import (
	"net/url"
	"slices"

	"redhen/appliance/i18n"
)

// Kind is a kind of problem. Its value is the key of the message that explains it.
type Kind string

// These problems exist at every address of a site.
const (
	DraftPages      Kind = "sites.check.drafts"     // pages that their front matter hides
	UnderscoreFiles Kind = "sites.check.underscore" // files that are hidden until an editor publishes them
	UnlinkedFiles   Kind = "sites.check.unlinked"   // served files with an underscore to which no page refers
	PrivateFiles    Kind = "sites.check.private"    // files that are never served
	SourceProject   Kind = "sites.check.source"     // the input of a build tool instead of its output
	ServerFiles     Kind = "sites.check.server"     // code or rules for another web server
	OtherBaseURL    Kind = "sites.check.base"       // the site was built for another host or path
)

// These problems exist only in the sandbox at /~NAME/.
const (
	Router   Kind = "sites.check.router"  // a script chooses the page by the URL path
	NextJS   Kind = "sites.check.next"    // Next.js expects the path for which it was built
	RootURLs Kind = "sites.check.root"    // root-relative URLs that the sandbox cannot rewrite
	Workers  Kind = "sites.check.workers" // service workers and web workers
	Storage  Kind = "sites.check.storage" // browser storage and cookies
)

// maxNamesInWarning is the number of files that a warning lists by name.
const maxNamesInWarning = 5

// MaxUnlinkedNames is that number for unlinked files, any of which may be confidential.
const MaxUnlinkedNames = 50

// Report lists the affected files for each kind of problem. For OtherBaseURL it lists base URLs.
type Report map[Kind][]string

// Add records that a problem affects the named file.
func (r Report) Add(kind Kind, name string) {
	if i, found := slices.BinarySearch(r[kind], name); !found {
		r[kind] = slices.Insert(r[kind], i, name)
	}
}

// Size returns the approximate memory use of the report in bytes.
func (r Report) Size() (n int) {
	for _, names := range r {
		for _, name := range names {
			n += 32 + len(name)
		}
	}
	return n
}

// Warning explains one kind of problem to an editor.
type Warning struct {
	Kind Kind
	Text string
}

// Warnings explains the problems that exist at every address. ownHosts are the site's own host
// names, which are correct in a base URL.
func (r Report) Warnings(tr *i18n.Translator, ownHosts []string) (warnings []Warning) {
	for _, kind := range []Kind{UnlinkedFiles, OtherBaseURL, SourceProject, ServerFiles, UnderscoreFiles, DraftPages, PrivateFiles} {
		names := r[kind]
		if kind == OtherBaseURL {
			names = slices.DeleteFunc(slices.Clone(names), func(base string) bool {
				u, err := url.Parse(base)
				return err == nil && u.Path == "/" && slices.Contains(ownHosts, u.Hostname())
			})
		}
		if len(names) > 0 {
			warnings = append(warnings, Warning{kind, explain(tr, kind, names)})
		}
	}
	return warnings
}

// SandboxWarnings explains the problems that exist only at /~NAME/. A host name of the site's own
// is the remedy for all of them.
func (r Report) SandboxWarnings(tr *i18n.Translator) (texts []string) {
	for _, kind := range []Kind{NextJS, Router, RootURLs, Workers, Storage} {
		if len(r[kind]) > 0 {
			texts = append(texts, explain(tr, kind, r[kind]))
		}
	}
	return texts
}

func explain(tr *i18n.Translator, kind Kind, names []string) string {
	shown := min(len(names), maxNamesInWarning)
	if kind == UnlinkedFiles {
		shown = min(len(names), MaxUnlinkedNames)
	}
	return tr.Translate(string(kind), "names", tr.FormatFileNames(names[:shown], len(names)-shown))
}

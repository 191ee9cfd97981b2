package templates

import (
	_ "embed" // for the files that all app starters share
	"testing/fstest"
)

//go:embed shared.js
var sharedAppScript string

//go:embed shared.css
var sharedAppCSS string

// addSharedAppFiles adds the common script and stylesheet to the files of a starter template if the
// template is an app, that is, if it has a manifest.toml.
func addSharedAppFiles(files fstest.MapFS) {
	if manifest := files["manifest.toml"]; manifest != nil {
		files["shared.js"] = &fstest.MapFile{Data: []byte(sharedAppScript), ModTime: manifest.ModTime}
		files["shared.css"] = &fstest.MapFile{Data: []byte(sharedAppCSS), ModTime: manifest.ModTime}
	}
}

// appStarters returns the starter templates for sites in which visitors share data with each other.
func appStarters() []Starter {
	return []Starter{
		{"shopping", "site-template.shopping", "site-template.shopping.about", nil},
		{"event", "site-template.event", "site-template.event.about", nil},
		{"poll", "site-template.poll", "site-template.poll.about", nil},
	}
}

package templates

import (
	_ "embed" // for what apps have in common
	"testing/fstest"
)

//go:embed shared.js
var sharedAppScript string

//go:embed shared.css
var sharedAppCSS string

// addSharedAppFiles gives a starter that is an app what all of them have in common.
func addSharedAppFiles(files fstest.MapFS) {
	if manifest := files["manifest.toml"]; manifest != nil {
		files["shared.js"] = &fstest.MapFile{Data: []byte(sharedAppScript), ModTime: manifest.ModTime}
		files["shared.css"] = &fstest.MapFile{Data: []byte(sharedAppCSS), ModTime: manifest.ModTime}
	}
}

// appStarters are the starters in which visitors share something.
func appStarters() []Starter {
	return []Starter{
		{"shopping", "starter.shopping", "starter.shopping.about"},
		{"event", "starter.event", "starter.event.about"},
		{"poll", "starter.poll", "starter.poll.about"},
	}
}

package templates

import (
	_ "embed" // for what apps have in common
	"testing/fstest"
)

//go:embed shared.js
var sharedScript string

//go:embed shared.css
var sharedStyle string

// addShared gives a starter that is an app what all of them have in common.
func addShared(files fstest.MapFS) {
	if manifest := files["manifest.toml"]; manifest != nil {
		files["shared.js"] = &fstest.MapFile{Data: []byte(sharedScript), ModTime: manifest.ModTime}
		files["shared.css"] = &fstest.MapFile{Data: []byte(sharedStyle), ModTime: manifest.ModTime}
	}
}

// apps are the starters in which visitors share something.
func apps() []Starter {
	return []Starter{
		{"shopping", "starter.shopping", "starter.shopping.about"},
		{"event", "starter.event", "starter.event.about"},
		{"poll", "starter.poll", "starter.poll.about"},
	}
}

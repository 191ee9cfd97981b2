package appliance

import (
	"embed"
	"io/fs"
	"path"

	"redhen/appliance/i18n"
)

//go:embed feature/*/messages
var featureMessages embed.FS

// init adds the messages of all features, because commands need them without opening a box.
func init() {
	folders, _ := fs.Glob(featureMessages, "feature/*/messages") // the pattern is valid
	for _, dir := range folders {
		folder, _ := fs.Sub(featureMessages, dir) // the path is valid
		i18n.AddMessages(path.Base(path.Dir(dir)), folder)
	}
}

// Package i18ntest gives a test the messages of single features. It reads them from the repository,
// so Go's test cache reruns a test program only if a message of one of those features has changed.
package i18ntest

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"sync"

	"redhen/appliance/i18n"
	"redhen/provision/testtier/testkit"
)

// featuresDir is absolute, because a test may change the working directory before the first lookup.
var featuresDir = sync.OnceValue(func() string {
	dir, err := filepath.Abs(testkit.RepositoryPath("appliance/feature"))
	if err != nil {
		panic(err)
	}
	return dir
})

// AddMessages adds the messages in appliance/feature/NAME/messages to package i18n, for each name.
// A test package calls it from an init function:
//
//	func init() { i18ntest.AddMessages("backups") }
//
// The test cache sees only the files that are opened while tests run. The first lookup opens them,
// so neither an init function nor TestMain may translate anything after this call.
func AddMessages(features ...string) {
	for _, name := range features {
		i18n.AddMessages(name, os.DirFS(filepath.Join(featuresDir(), name, "messages")))
	}
}

// AddAllMessages adds the messages of every feature. It is for the few tests over all messages,
// which any change to a message reruns.
func AddAllMessages() {
	folders, _ := fs.Glob(os.DirFS(featuresDir()), "*/messages") // the pattern is valid
	for _, dir := range folders {
		AddMessages(path.Dir(dir))
	}
}

//go:build e2e && night

package hosted

import (
	"archive/tar"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"redhen/appliance/feature/services/image/imagetest"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/testtier"
)

const searchPath = "PATH=/usr/local/bin:/usr/bin:/bin"

// programLayer returns a layer with BusyBox, as in Alpine Linux, and with copies of this machine's
// programs and their libraries. The keys are paths in the image, and the values are commands.
func programLayer(t *testing.T, programs map[string]string) []byte {
	busybox := testtier.RequireTool(t, "busybox")
	files := map[string]string{"bin/busybox": busybox}
	for path, command := range programs {
		files[path] = testtier.RequireTool(t, command)
	}
	libraries, _ := exec.Command("ldd", slices.Collect(maps.Values(files))...).Output() // fails for a static program
	for _, m := range regexp.MustCompile(`(/\S+) \(0x`).FindAllStringSubmatch(string(libraries), -1) {
		files["lib/"+filepath.Base(m[1])] = m[1]
		if strings.Contains(m[1], "/ld-linux") { // programs name the loader by its path
			files[m[1][1:]] = m[1]
		}
	}
	var entries []imagetest.Entry
	for _, path := range slices.Sorted(maps.Keys(files)) {
		content, err := os.ReadFile(files[path])
		must(t, err)
		entries = append(entries, imagetest.Entry{Header: tar.Header{Name: path}, Content: string(content)})
	}
	applets, err := exec.Command(busybox, "--list").Output()
	must(t, err)
	for _, name := range append(strings.Fields(string(applets)), "../usr/bin/env") {
		if name != "busybox" {
			entries = append(entries, imagetest.Entry{Header: tar.Header{Name: filepath.Join("bin", name), Typeflag: tar.TypeSymlink, Linkname: "/bin/busybox"}})
		}
	}
	return imagetest.Layer(t, entries...)
}

// runCommand runs a command in the container through its page, and returns the resulting page.
func (a *app) runCommand(command string) pagetest.Response {
	return a.manager.phone.Get(a.path()+"/command").Submit("@program.command.button", "command", command).WantStatus(200)
}

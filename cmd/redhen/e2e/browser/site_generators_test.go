//go:build night

package browser

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/fstest"
)

const (
	// viteProgram is where .ci/setup installs Vite.
	viteProgram = outDir + "/node/node_modules/.bin/vite"

	generatedSiteImage = `<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"/>`
	generatedSiteStyle = `body { background: rgb(1, 200, 3) url(/_DSC0001.svg) }`
)

// hugoProject gives its stylesheet and script an integrity attribute, as most Hugo themes do.
var hugoProject = map[string]string{
	"config.toml":         `baseURL = "/"`,
	"static/_DSC0001.svg": generatedSiteImage,
	"assets/main.css":     generatedSiteStyle,
	"assets/main.js":      `document.body.append("The script ran.")`,
	"layouts/index.html": `<!doctype html><title>Hens</title>
{{with resources.Get "main.css" | fingerprint}}<link rel="stylesheet" href="{{.Permalink}}" integrity="{{.Data.Integrity}}">{{end}}
{{with resources.Get "main.js" | fingerprint}}<script defer src="{{.Permalink}}" integrity="{{.Data.Integrity}}"></script>{{end}}
<main><img src="{{relURL "_DSC0001.svg"}}"></main>`,
}

// viteProject loads a module and its stylesheet on demand. Vite names both files _id_-HASH.
var viteProject = map[string]string{
	"index.html":          `<!doctype html><title>Hens</title><script type="module" src="/main.js"></script><main></main>`,
	"public/_DSC0001.svg": generatedSiteImage,
	"main.js":             `import("./[id].js")`,
	"[id].js":             `import "./page.css"; document.querySelector("main").innerHTML = '<img src="/_DSC0001.svg">The script ran.'`,
	"page.css":            generatedSiteStyle,
}

// TestSite_RunsHugoAndViteOutput builds sites with the real generators, drops each project folder
// on the page, and opens the site at /~NAME/.
func TestSite_RunsHugoAndViteOutput(t *testing.T) {
	vite, err := filepath.Abs(viteProgram)
	if err != nil {
		t.Fatal(err)
	}
	box := newTestBox(t, t.TempDir(), "mill")
	anna := newPhoneBrowser(t, "Anna", box.HTTPAddr)
	for _, page := range []string{"hello", "claim", "home-alone"} {
		anna.checkedPages[page] = true // other tests check these pages
	}
	anna.createCircle(box)
	anna.setDesktopMode(true)
	drop := func(folder string) {
		anna.navigate(box.URL() + "/sites/new")
		anna.uploadSiteSource(folder, "")
		anna.waitForText("Your website is live.")
	}
	for _, folder := range []string{
		buildSite(t, "hugo", hugoProject, "hugo", "--minify"),
		buildSite(t, "based", hugoProject, "hugo", "--baseURL", "/~based/"),
		filepath.Join(buildSite(t, "vite", viteProject, vite, "build"), "dist"),
	} {
		drop(folder)
		anna.tap("Open")
		anna.waitForJSCondition("the script ran", `document.body.innerText.includes("The script ran.")`)
		anna.waitForJSCondition("the style applies", `getComputedStyle(document.body).backgroundColor == "rgb(1, 200, 3)"`)
		anna.waitForJSCondition("the image loads", `document.querySelector("img").naturalWidth`)
	}
	drop(buildSite(t, "moved", hugoProject, "hugo", "--baseURL", "https://old.example/"))
	anna.waitForText("https://old.example/", "Set baseURL")
	anna.checkPage("site-warnings")
}

// buildSite writes a project to a new folder with the given name, runs a generator there, and
// returns the folder.
func buildSite(t *testing.T, name string, project map[string]string, program string, args ...string) string {
	t.Helper()
	dir, files := filepath.Join(t.TempDir(), name), fstest.MapFS{}
	for path, text := range project {
		files[path] = &fstest.MapFile{Data: []byte(text)}
	}
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s, which .ci/setup installs: %v\n%s", program, err, out)
	}
	return dir
}

//go:build !race || long

package main

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"net/http"
	"net/http/httptest"

	"redhen/appliance/docs"
	"redhen/appliance/health/degraded"
	"redhen/appliance/health/rules"
	"redhen/appliance/health/status"
)

var updateReference = flag.Bool("update", false, "rewrite the generated parts of the reference pages")

const (
	repositoryRoot = "../../"
	referenceDir   = repositoryRoot + "appliance/docs/reference/"
)

func TestReference_FaultCodes(t *testing.T) {
	var want []string
	for _, f := range rules.FaultCatalog(nil) {
		want = append(want, string(f.Code)+" "+f.Severity.String())
	}
	for _, code := range degraded.AllCodes() {
		// A code that is also a fault has one heading, with the severity of the fault.
		if !slices.ContainsFunc(want, func(s string) bool { return strings.HasPrefix(s, string(code)+" ") }) {
			want = append(want, string(code)+" "+status.SeverityCritical.String())
		}
	}
	page := readText(t, referenceDir+"faults.md")
	checkSameNames(t, "faults.md", findAll("(?m)^### (.+)\n\nSeverity: `(\\w+)`", page), want)
	if headings := findAll(`(?m)^### (.+)`, page); len(headings) != len(want) {
		t.Errorf("faults.md has %d headings for %d codes", len(headings), len(want))
	}
}

func TestReference_FaultsLinkToTheirSections(t *testing.T) {
	for _, f := range rules.FaultCatalog(nil) {
		path, id, _ := strings.Cut(f.Code.ManualPath(), "#")
		w := httptest.NewRecorder()
		docs.WithManual(http.NotFoundHandler()).ServeHTTP(w, httptest.NewRequest("GET", path, nil))
		if !strings.Contains(w.Body.String(), `<h3 id="`+id+`">`) {
			t.Errorf("the manual has no section %s (status %d)", f.Code.ManualPath(), w.Code)
		}
	}
}

func TestReference_Metrics(t *testing.T) {
	box, relay := readSource(t, "appliance/health/metrics"), readSource(t, "appliance/public/relay")
	want := findAll(`Name: "(redhen_\w+)"`, box+relay)
	for _, call := range findAll(`\tgauge\((.*)`, box) {
		name, labels := findAll(`^"(\w+)"`, call), findAll(`, "(\w+)",`, call)
		want = append(want, "redhen_"+strings.Join(append(name, labels...), " "))
	}
	for _, name := range findAll(`\tgauge\("(\w+)"`, relay) {
		want = append(want, "redhen_relay_"+name+" circle")
	}
	var got []string
	for _, row := range findAll("(?m)^\\| (`redhen_[^|]*\\|[^|]*)", readText(t, referenceDir+"metrics.md")) {
		got = append(got, strings.Join(findAll("`(\\w+)`", row), " "))
	}
	checkSameNames(t, "metrics.md", got, want)
}

// checkGenerated compares the named generated part of a reference page with text. With -update it
// rewrites that part instead.
func checkGenerated(t *testing.T, page, name, text string) {
	t.Helper()
	start, end := "<!-- generated: "+name+" -->\n", "<!-- end -->\n"
	before, rest, _ := strings.Cut(readText(t, referenceDir+page), start)
	old, after, ok := strings.Cut(rest, end)
	switch text = "\n" + text; {
	case !ok:
		t.Fatalf("%s has no generated part %q", page, name)
	case *updateReference:
		if err := os.WriteFile(referenceDir+page, []byte(before+start+text+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	case old != text:
		t.Errorf("%s is stale; run: go test ./cmd/redhen -run Reference -update\n%s", page, cmp.Diff(old, text))
	}
}

// checkSameNames compares the names that a hand-written page lists with those in the code.
func checkSameNames(t *testing.T, page string, inPage, inCode []string) {
	t.Helper()
	if len(inCode) == 0 {
		t.Fatalf("found nothing in the code to compare with %s", page)
	}
	sorted := func(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
	if diff := cmp.Diff(sorted(inPage), sorted(inCode)); diff != "" {
		t.Errorf("edit %s by hand to match the code (-page +code):\n%s", page, diff)
	}
}

// findAll returns, for each match of pattern, its groups joined by spaces.
func findAll(pattern, text string) (found []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, strings.Join(match[1:], " "))
	}
	return found
}

// wrapLine wraps text at 100 columns. It starts all lines but the first with indent.
func wrapLine(text, indent string) string {
	var done, line string
	for _, word := range strings.Fields(text) {
		switch {
		case line == "":
			line = word
		case utf8.RuneCountInString(line+word) >= 100:
			done, line = done+line+"\n", indent+word
		default:
			line += " " + word
		}
	}
	return done + line + "\n"
}

func readText(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// sourceFiles returns the Go files, without tests, of the packages that match a glob pattern.
func sourceFiles(packages string) []string {
	names, _ := filepath.Glob(repositoryRoot + packages + "/*.go") // fails only for a malformed pattern
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") })
}

// readSource returns the concatenated [sourceFiles].
func readSource(t *testing.T, packages string) string {
	t.Helper()
	var b strings.Builder
	for _, name := range sourceFiles(packages) {
		b.WriteString(readText(t, name))
	}
	return b.String()
}

func TestPrintFaults_NamesTheManualSection(t *testing.T) {
	var out strings.Builder
	printFaults(&out, []status.Fault{{Code: status.CodeOverheating}})
	if !strings.Contains(out.String(), "/help/reference/faults#hot\n") {
		t.Errorf("got %q", out.String())
	}
}

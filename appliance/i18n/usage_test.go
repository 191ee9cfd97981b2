//go:build !race || long

package i18n

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// dynamicKeyPrefixes lists the prefixes of the message keys that callers build at run time.
var dynamicKeyPrefixes = []string{"settings-path.", "devices.problem.", "program.state.", "program.history.before.", "program.container.", "backup.source.", "program.problem.", "program.preset.", "fault.", "audit.", "backup.state.", "backup.title.", "backup.error.", "backlog.", "connectivity.", "eventlog.", "domain.", "site-domain.is.", "count.", "number.", "weekday.", "month.", "refusal.invite.", "refusal.join.", "refusal.refused.", "refusal.drill-refused.", "problem.", "start.", "degraded.", "card.wrong.", "disk.wrong.", "disk.job.", "system.", "wifi.trouble.", "wifi.wrong.", "install.", "write-card.", "update.said.", "required.", "field.", "hint.", "code.", "pictures.", "merge.no.", "review.item.", "review.revoke.", "theft.own.", "credential.", "selftest.part.", "selftest.verdict.", "lock.state.", "lock.waits.", "lock.mode.", "lock.request."}

// TestMessages_MatchUsage checks that every key that the code requests has a message, and that
// every message is used.
func TestMessages_MatchUsage(t *testing.T) {
	tr := English()
	requested, mentioned := scanMessageKeys(t)
	for key := range requested {
		if !tr.HasMessage(key) && !strings.HasSuffix(key, ".") {
			t.Errorf("no text for %q", key)
		}
	}
	for key := range tr.Keys() {
		base := strings.TrimSuffix(strings.TrimSuffix(key, ".one"), ".command")
		known := mentioned[base] || mentioned[key]
		for _, prefix := range dynamicKeyPrefixes {
			known = known || strings.HasPrefix(key, prefix)
		}
		if !known {
			t.Errorf("nobody says %q", key)
		}
	}
}

// scanMessageKeys scans the Go and HTML files of the appliance. It returns the message keys that
// they request, and all strings in them that could be keys.
func scanMessageKeys(t *testing.T) (requested, mentioned map[string]bool) {
	t.Helper()
	requested, mentioned = map[string]bool{}, map[string]bool{}
	requestPattern := regexp.MustCompile(`(?:[Ss]ay|[Tt]ranslate|TranslateWithLinks|result)\("([a-z][a-z.-]*[a-z])"|i18n\.(?:Refusal|Conflict)\([^,]+, "([a-z.-]+)"|AddError\("[a-z-]+", "([a-z.-]+)"|PlainError\(http\.[A-Za-z]+, "([a-z.]+)"|"(error\.[a-z.-]+)"|say "([a-z.-]+)"|(?:label|hint)=([a-z.-]+)`)
	quoted := regexp.MustCompile(`["=]([a-z0-9][a-z0-9.-]*)`)
	err := filepath.WalkDir("..", func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || strings.HasSuffix(path, "_test.go") || filepath.Ext(path) != ".go" && filepath.Ext(path) != ".html" {
			return err
		}
		b, err := os.ReadFile(path)
		for _, m := range requestPattern.FindAllStringSubmatch(string(b), -1) {
			requested[strings.Join(m[1:], "")] = true
		}
		for _, m := range quoted.FindAllStringSubmatch(string(b), -1) {
			mentioned[m[1]] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return requested, mentioned
}

// TestMessages_CoverErrorCodes checks that every error code of a lower layer has a message, and
// that there are no messages for unknown codes.
func TestMessages_CoverErrorCodes(t *testing.T) {
	for _, c := range []struct {
		prefix, files, code string
		minCodes            int
	}{
		{"card.wrong.", "../../provision/bootconfig/*.go", `(?m)\bProblemCode += "([a-z-]+)"`, 40},
		{"disk.wrong.", "../../images/disk/datadisk/*.go", `(?m)\bRefusalCode += "([a-z-]+)"`, 11},
		{"system.", "../../images/layout/*.go", `(?m)\bFaultCode += "([a-z-]+)"`, 5},
		{"wifi.trouble.", "../../board/wifi/*.go", `(?m)\bJoinFailure += "([a-z-]+)"`, 6},
	} {
		codes := grepConstants(t, c.files, c.code)
		if len(codes) < c.minCodes {
			t.Fatalf("%s: only %d codes found: the search is broken", c.files, len(codes))
		}
		for code := range codes {
			if !English().HasMessage(c.prefix + code) {
				t.Errorf("no sentence for the code %q of %s", code, c.files)
			}
		}
		for key := range English().Keys() {
			if code, ours := strings.CutPrefix(key, c.prefix); ours && !codes[code] {
				t.Errorf("%s is for no code of %s", key, c.files)
			}
		}
	}
}

// TestRefusals_KeepReleasedCodes pins the codes of the errors that no variable holds. The tests of
// package apiserver pin the others.
func TestRefusals_KeepReleasedCodes(t *testing.T) {
	for dir, released := range map[string]string{
		"circle":                     "other-box-first other-box-away",
		"feature/splits/circlesplit": "not-out away without same-moment on-trial old-box apart too-few all left which no-choice not-signed nobody-takes",
		"feature/handovers/handover": "old-box not-yours yours offered claimed wordless bare over helper not-asked word own-box counts set-again",
		"frontend/gateway":           "name",
		"public/domain":              "name",
		"public/trafficcap":          "too-small bad-day update-first",
	} {
		codes := grepConstants(t, "../"+dir+"/*.go", `i18n\.(?:Refusal|Conflict)\("([a-z-]+)"`)
		for code := range strings.FieldsSeq(released) {
			if !codes[code] {
				t.Errorf("%s no longer returns the code %q", dir, code)
			}
		}
	}
}

// grepConstants returns the first submatch of every match of pattern in the source files that match
// the glob files.
func grepConstants(t *testing.T, files, pattern string) map[string]bool {
	t.Helper()
	all := map[string]bool{}
	names, err := filepath.Glob(files)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(string(b), -1) {
			all[m[1]] = true
		}
	}
	return all
}

// TestPairingPictures_HaveUniqueNames checks that every pairing picture has a unique name in every
// language, so that two users can compare pictures over the phone.
func TestPairingPictures_HaveUniqueNames(t *testing.T) {
	names := grepConstants(t, "../../provision/pair/words.go", `[^\x00-\x7F] ([a-z-]+)`)
	for _, tr := range Languages() {
		seen := map[string]bool{}
		for name := range names {
			if translated := tr.PairingPictureName(name); translated == "" || seen[translated] {
				t.Errorf("%s: %s is called %q", tr.lang, name, translated)
			} else {
				seen[translated] = true
			}
		}
		for row := 1; row <= 16; row++ {
			if n := strings.Count(tr.Translate(fmt.Sprint("pictures.", row)), ", "); n != 15 {
				t.Errorf("%s: line %d has %d names", tr.lang, row, n+1)
			}
		}
		if len(seen) != 256 {
			t.Errorf("%s: %d names", tr.lang, len(seen))
		}
	}
}

// A call of Translate with a literal message key must supply a value for every {name} placeholder
// of that message. Calls that pass their arguments as a slice with "..." are exempt.
func TestSay_FillsAllPlaceholders(t *testing.T) {
	placeholder, calls := regexp.MustCompile(`\{[a-z]+\}`), 0
	translates := regexp.MustCompile(`\.Translate(WithLinks)?$`)
	check := func(path string, call *ast.CallExpr) {
		var args []any
		for i, arg := range call.Args {
			text := "7"
			if lit, ok := arg.(*ast.BasicLit); ok && lit.Kind == token.STRING {
				text = lit.Value[1 : len(lit.Value)-1]
			} else if i == 0 || i%2 == 1 {
				return
			}
			args = append(args, text)
		}
		if key := args[0].(string); English().HasMessage(key) {
			if calls++; placeholder.MatchString(English().Translate(key, args[1:]...)) && !strings.Contains(fmt.Sprint(args[1:]...), "{") {
				t.Errorf("%s: %s", path, English().Translate(key, args[1:]...))
			}
		}
	}
	err := filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		for n := range ast.Preorder(file) {
			if call, ok := n.(*ast.CallExpr); ok && len(call.Args) > 0 && !call.Ellipsis.IsValid() &&
				translates.MatchString(types.ExprString(call.Fun)) {
				check(path, call)
			}
		}
		return err
	})
	if err != nil || calls < 500 {
		t.Errorf("%d calls, %v", calls, err)
	}
}

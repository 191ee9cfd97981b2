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

// made lists the beginnings of keys that are put together where they are said.
var made = []string{"fault.", "way.", "diary.", "error.refused.", "domain.", "hosts.is.", "count.", "number.", "weekday.", "month.", "said.", "trouble.", "start.", "stuck.", "card.wrong.", "disk.wrong.", "system.", "wifi.trouble.", "wifi.wrong.", "install.", "bake.", "update.said.", "need.", "field.", "hint.", "code.", "pictures.", "marry.no.", "review.item.", "review.revoke.", "theft.own.", "credential."}

// TestWords: every text that is asked for is there, and every text is asked for.
func TestWords(t *testing.T) {
	w := English()
	asked, mentioned := usedWords(t)
	for key := range asked {
		if !w.Has(key) && !strings.HasSuffix(key, ".") {
			t.Errorf("no text for %q", key)
		}
	}
	for key := range w.Keys() {
		base := strings.TrimSuffix(key, ".one")
		known := mentioned[base] || mentioned[key]
		for _, prefix := range made {
			known = known || strings.HasPrefix(key, prefix)
		}
		if !known {
			t.Errorf("nobody says %q", key)
		}
	}
}

// usedWords finds the keys that pages and code of the appliance ask for, and all
// that they mention.
func usedWords(t *testing.T) (asked, mentioned map[string]bool) {
	t.Helper()
	asked, mentioned = map[string]bool{}, map[string]bool{}
	ask := regexp.MustCompile(`(?:[Ss]ay|result)\("([a-z][a-z.-]*[a-z])"|Wrong\("[a-z-]+", "([a-z.-]+)"|Refuse\(http\.[A-Za-z]+, "([a-z.]+)"|"(error\.[a-z.-]+)"|say "([a-z.-]+)"|(?:label|hint)=([a-z.-]+)`)
	quoted := regexp.MustCompile(`["=]([a-z0-9][a-z0-9.-]*)`)
	err := filepath.WalkDir("..", func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || strings.HasSuffix(path, "_test.go") || filepath.Ext(path) != ".go" && filepath.Ext(path) != ".html" {
			return err
		}
		b, err := os.ReadFile(path)
		for _, m := range ask.FindAllStringSubmatch(string(b), -1) {
			asked[strings.Join(m[1:], "")] = true
		}
		for _, m := range quoted.FindAllStringSubmatch(string(b), -1) {
			mentioned[m[1]] = true
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return asked, mentioned
}

// TestCodesHaveSentences: what lower layers only name is said here, each and no other.
func TestCodesHaveSentences(t *testing.T) {
	for _, c := range []struct {
		prefix, files, code string
		least               int
	}{
		{"card.wrong.", "../../provision/seed/*.go", `(?m)\bCode += "([a-z-]+)"`, 40},
		{"disk.wrong.", "../../images/disk/datadisk/*.go", `(?m)\bCode += "([a-z-]+)"`, 11},
		{"system.", "../../images/layout/*.go", `(?m)\bFaultCode += "([a-z-]+)"`, 5},
		{"wifi.trouble.", "../../board/wifi/*.go", `(?m)\bTrouble += "([a-z-]+)"`, 6},
	} {
		codes := constants(t, c.files, c.code)
		if len(codes) < c.least {
			t.Fatalf("%s: only %d codes found: the search is broken", c.files, len(codes))
		}
		for code := range codes {
			if !English().Has(c.prefix + code) {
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

// constants finds the texts of constants in source files.
func constants(t *testing.T, files, pattern string) map[string]bool {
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

// TestPicturesHaveNames: two people who compare pictures on the phone can say them, in every
// language, and no two have the same name there.
func TestPicturesHaveNames(t *testing.T) {
	names := constants(t, "../../provision/pair/words.go", `[^\x00-\x7F] ([a-z-]+)`)
	for _, w := range All() {
		said := map[string]bool{}
		for name := range names {
			if own := w.Picture(name); own == "" || said[own] {
				t.Errorf("%s: %s is called %q", w.lang, name, own)
			} else {
				said[own] = true
			}
		}
		for row := 1; row <= 16; row++ {
			if n := strings.Count(w.Say(fmt.Sprint("pictures.", row)), ", "); n != 15 {
				t.Errorf("%s: line %d has %d names", w.lang, row, n+1)
			}
		}
		if len(said) != 256 {
			t.Errorf("%s: %d names", w.lang, len(said))
		}
	}
}

// A call with a literal key must give every placeholder of its message, unless it spreads a slice.
func TestSay_FillsAllPlaceholders(t *testing.T) {
	placeholder, calls := regexp.MustCompile(`\{[a-z]+\}`), 0
	translates := regexp.MustCompile(`\.(Say|Translate)$`)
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
		if key := args[0].(string); English().Has(key) {
			if calls++; placeholder.MatchString(English().Say(key, args[1:]...)) && !strings.Contains(fmt.Sprint(args[1:]...), "{") {
				t.Errorf("%s: %s", path, English().Say(key, args[1:]...))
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

package docs

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
)

// otherProgramsLabels are the quoted labels that belong to other programs.
var otherProgramsLabels = []string{
	"Auto upload",     // Nextcloud phone app
	"BACKUP",          // the name of a USB disk in sample output
	"conflicted copy", // Nextcloud and ownCloud desktop apps
	"Locations",       // Finder
	"Most Compatible", // Nextcloud iPhone app
	"Advanced",        // Nextcloud iPhone app
	"Nearby devices",  // a permission of Android
	"Not secure",      // browsers
}

// otherProgramsGermanLabels is like otherProgramsLabels, for the German guide.
var otherProgramsGermanLabels = []string{
	"Erweitert",               // Nextcloud iPhone app
	"Maximale Kompatibilität", // Nextcloud iPhone app
	"Nicht sicher",            // browsers
	"Orte",                    // Finder
}

var (
	quotationPattern       = regexp.MustCompile(`“([^”]+)”`)
	germanQuotationPattern = regexp.MustCompile(`„([^“]+)“`)
	placeholderPattern     = regexp.MustCompile(`\{[\w-]+\}`)
	// valuePattern matches what the manual writes where a message has a placeholder.
	valuePattern = regexp.MustCompile(`…|\bNAME\b|\b\d+\b`)
)

// TestLabels_AreEnglishMessages checks the text in curly quotes in the user guide and in the
// operator's pages, so that the manual follows when a message is reworded.
func TestLabels_AreEnglishMessages(t *testing.T) {
	messages := readMessages(t, "en")
	guide, _ := fs.Glob(embeddedManualFiles, "guide/*.md") // the patterns are valid
	operator, _ := fs.Glob(embeddedManualFiles, "operator/*.md")
	for _, name := range slices.Concat(guide, operator, []string{"tutorial.md"}) {
		source, err := embeddedManualFiles.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range quotationPattern.FindAllStringSubmatch(string(source), -1) {
			label := strings.Join(strings.Fields(m[1]), " ")
			if !quotesMessage(label, messages) && !slices.Contains(otherProgramsLabels, label) {
				t.Errorf("%s quotes “%s”, which is not an English message", name, label)
			}
		}
	}
}

func TestLabels_AreGermanMessages(t *testing.T) {
	messages := readMessages(t, "de")
	guide, _ := fs.Glob(embeddedManualFiles, "de/guide/*.md") // the pattern is valid
	for _, name := range append(guide, "de/README.md") {
		source := readPage(t, name)
		if strings.ContainsAny(source, `”"`) {
			t.Errorf("%s has English quotation marks, whose text this test cannot check", name)
		}
		for _, m := range germanQuotationPattern.FindAllStringSubmatch(source, -1) {
			label := strings.Join(strings.Fields(m[1]), " ")
			if !quotesMessage(label, messages) && !slices.Contains(otherProgramsGermanLabels, label) {
				t.Errorf("%s quotes „%s“, which is not a German message", name, label)
			}
		}
	}
}

func TestQuotesMessage_RejectsRewordedLabels(t *testing.T) {
	messages := []string{"Delete permanently", "Stored in … houses.", "… is back online and wants to rejoin."}
	for label, want := range map[string]bool{
		"Delete permanently": true, "Stored in 3 houses": true, "is back online": true, "… is back": true,
		"Delete": false, "Remove for good": false, "Stored in all houses": false, "is back on": false,
	} {
		if got := quotesMessage(label, messages); got != want {
			t.Errorf("quotesMessage(%q) = %v, want %v", label, got, want)
		}
	}
}

// quotesMessage reports whether label is a whole message or an excerpt of a sentence. A message
// without a full stop or placeholder is a button or a heading, and must be quoted in full. A label
// of one or two words that begins with a capital letter is never an excerpt.
func quotesMessage(label string, messages []string) bool {
	label = strings.TrimSuffix(valuePattern.ReplaceAllString(label, "…"), ".")
	isShortLabel := strings.Count(label, " ") < 2 && unicode.IsUpper([]rune(label)[0])
	excerpt := regexp.MustCompile(`(^|[ “„])` + regexp.QuoteMeta(label) + `($|[ .,:”“])`)
	return slices.ContainsFunc(messages, func(message string) bool {
		if !strings.Contains(message, label) {
			return false
		}
		isSentence := strings.ContainsAny(message, ".…")
		return strings.TrimSuffix(message, ".") == label || isSentence && !isShortLabel && excerpt.MatchString(message)
	})
}

// readMessages returns the text of all messages of a language, with "…" for placeholders and numbers.
func readMessages(t *testing.T, language string) (messages []string) {
	t.Helper()
	shared, _ := filepath.Glob("../i18n/" + language + "/*.txt") // the patterns are valid
	ofFeatures, _ := filepath.Glob("../feature/*/messages/" + language + "/*.txt")
	for _, name := range slices.Concat(shared, ofFeatures) {
		content, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(content)) {
			if _, text, ok := strings.Cut(strings.TrimSpace(line), " = "); ok && line[0] != '#' {
				messages = append(messages, valuePattern.ReplaceAllString(placeholderPattern.ReplaceAllString(text, "…"), "…"))
			}
		}
	}
	return messages
}

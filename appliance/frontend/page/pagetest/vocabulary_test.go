package pagetest

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"testing"

	"redhen/appliance/i18n"
)

// A vocabularyRule reserves a word for one meaning, or forbids a second name for a thing.
type vocabularyRule struct {
	word      string   // a regular expression for the word in all languages
	unless    string   // a regular expression for the phrases in which the word is always right
	keys      []string // regular expressions for the keys of the messages that may use the word
	butNot    string   // a regular expression for exceptions among those keys
	suggested string   // what to write instead
}

// backupKeys matches the messages that are about encrypted backups. Add a key only after checking
// that its message does not mean the copies in other houses or the uploads of a phone.
var backupKeys = []string{
	`^(backup[a-z-]*|fetch|rebuild|restore|recovery|brought-back|protection)\.`,
	`\.backups?(\.|$)`,
	`^(fault\.drill-failed\.do|settings-path\.drill)$`, // names the section of Settings
	`[.-]in-backup(\.|$)`,
	`\.partner(\.|$)`,
	`^(fault|eventlog)\.(backup|partner|restore)-`,
	`^(fault|eventlog)\.list-loss`,
	`^fault\.(writes-stranded|no-copy)\.lost\.(unchecked|recovered)$`,
	`^fault\.bytes-missing\.(what\.only|\w+\.circle)$`,
	`^(merge|split)\.no\.restoring$`,
	`^paused\.why\.restored$`,
	`^degraded\.no-records(\.do|-alone\.lost)$`,
	`^(bytes-missing\.fetch|check\.read\.left|problem\.rotten\.do)$`,
}

var vocabularyRules = []vocabularyRule{
	{
		word:      `\bback(s|ed|ing)?[ ‑-]?ups?\b|\bback(s|ed|ing)? (it|them|each other) up\b|gesichert|\bsicher[nt]\b`,
		unless:    `go back up to|backup[ -]program|laptop-backup`, // the backups of other programs go to buckets
		keys:      backupKeys,
		butNot:    `^storage\.backup|^circle\.backups$|^backups\.(all|some|single|partly|apart|nowhere)$`, // about copies
		suggested: `"copies" for what other houses hold, and "upload" for what a phone does`,
	},
	{
		word:      `\bsicherung|(foto|daten)sicherung`,
		suggested: `"Backup" for an encrypted backup, and "Kopie" for what another house holds`,
	},
	{
		word:      `partner`,
		unless:    `backup[ -]partner`,
		suggested: `"backup partner", or "Share all photos" and the person's name`,
	},
	{
		word:      `\bcards?\b|karten?\b`,
		unless:    `(SD|memory) cards?|redhen card write|(SD-|Speicher)karten?|\(karte\)|„karte“`, // an example names a page with a map
		suggested: `"SD card", or "sheet" for printed paper`,
	},
	{
		word:      `free up space|speicher(platz)? frei(zu)?geben`,
		keys:      []string{`.`},
		butNot:    `^(devices?|connect|reuploads)\.|^rewind\.loss\.photos\.`, // about phones
		suggested: `"delete from phone", because "free up space" means a box's storage`,
	},
	{
		word:      `\btrash\b|papierkorb`,
		keys:      []string{`^bring\.why\.removed$`}, // the trash of Google Photos
		suggested: `"Recently deleted"`,
	},
}

var placeholderPattern = regexp.MustCompile(`\{[\w-]+\}`)

// compile returns a function that finds the word in a message that must not use it. The function
// returns "" if the message follows the rule.
func (r vocabularyRule) compile() func(key, text string) string {
	word := regexp.MustCompile(`(?i)` + r.word)
	unless := regexp.MustCompile(`(?i)` + r.unless)
	// The search of Settings must know the words that people bring along from other products.
	exemptKeys := regexp.MustCompile(strings.Join(append([]string{`^keywords\.`}, r.keys...), "|"))
	exceptions := regexp.MustCompile(cmp.Or(r.butNot, `^$`))
	return func(key, text string) string {
		text = placeholderPattern.ReplaceAllString(text, "…")
		if exemptKeys.MatchString(key) && !exceptions.MatchString(key) {
			return ""
		}
		if !word.MatchString(text) {
			return ""
		}
		return word.FindString(unless.ReplaceAllString(text, ""))
	}
}

// TestMessages_UseEachWordForOneThing applies the vocabulary rules to all messages in all languages.
func TestMessages_UseEachWordForOneThing(t *testing.T) {
	for _, rule := range vocabularyRules {
		findMisuse := rule.compile()
		for _, tr := range i18n.Languages() {
			for _, key := range slices.Sorted(tr.Keys()) {
				if word := findMisuse(key, tr.Translate(key)); word != "" {
					t.Errorf("%s: %s says %q; write %s", tr.Lang(), key, word, rule.suggested)
				}
			}
		}
	}
}

func TestVocabularyRules_FindMisusedWords(t *testing.T) {
	for _, tc := range []struct{ key, text, want string }{
		{"summary.safe", "Backed up in {n} houses.", "Backed up"},
		{"summary.now", "Backed‑up files are still here.", "Backed‑up"},
		{"summary.alone", "Add a box to back them up.", "back them up"},
		{"summary.safe", "In {n} Häusern gesichert.", "gesichert"},
		{"storage.backup", "No backup yet for {size} of your files.", "backup"},
		{"backups.all", "Backed up in {n} houses.", "Backed up"},
		{"backups.title", "Sicherungen", "Sicherung"},
		{"partner.title", "Partner sharing", "Partner"},
		{"checklist.card", "Put the emergency card next to the SD card", "card"},
		{"checklist.card", "Notfallkarte drucken", "karte"},
		{"files.removed", "Moved to the trash.", "trash"},
		{"devices.free", "Free up space", "Free up space"},
		{"home.do.room", "Free up space", ""},
		{"backups.run", "Back up now", ""},
		{"backup.title.partner", "Backup-Partner {name}", ""},
		{"write-card.now", "Writing the {card}. Don’t remove the SD card.", ""},
		{"keywords.phone", "phone backup, partner, card", ""},
	} {
		got := ""
		for _, rule := range vocabularyRules {
			got += rule.compile()(tc.key, tc.text)
		}
		if got != tc.want {
			t.Errorf("%s = %s: found %q, want %q", tc.key, tc.text, got, tc.want)
		}
	}
}

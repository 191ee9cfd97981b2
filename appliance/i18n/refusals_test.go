package i18n

import (
	"regexp"
	"strings"
	"testing"
)

// A house may never come back, so a message that waits for one must also name another way.
func TestMessages_NameAlternativeToWaitingForHouse(t *testing.T) {
	waits := regexp.MustCompile(`(?i)too few houses are online|(houses?|boxes) (needs? to|must) be online|` +
		`until (more|enough other) houses|again when [^.]*(house|boxes|reconnect)|wait for [^.]*reconnect|` +
		`(is offline|connected to the others|houses are online)\b.*try again|try again.*houses are online`)
	alternative := regexp.MustCompile(`(?i)report.* as lost|continue without|, or (save|open|import) `)
	exceptions := map[string]string{
		"last-box.waits":   "a link to the takeover follows it",
		"gone.text":        "it is on the page that reports a box as lost",
		"circle.lost.text": "it is on the page that reports a box as lost",
	}
	found := 0
	for key, text := range English().messages() {
		// A fault is no refusal, and has its advice in another message.
		if !waits.MatchString(text) || strings.HasPrefix(key, "fault.") || exceptions[key] != "" {
			continue
		}
		found++
		if !alternative.MatchString(text) {
			t.Errorf("%s only tells people to wait: %s", key, text)
		}
	}
	if found < 20 {
		t.Errorf("only %d messages found: the search is broken", found)
	}
}

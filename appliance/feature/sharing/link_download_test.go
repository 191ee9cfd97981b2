//go:build !race || long

package sharing_test

import (
	"slices"
	"strings"
	"testing"
)

// TestLink_RefusesRawFormats checks that a link that hides locations serves no camera file that it
// cannot redact, whatever the name of the file is.
func TestLink_RefusesRawFormats(t *testing.T) {
	runInLinkCircle(t, 1, func(c *linkEnv) {
		ada, visitor := c.oak.LoggedInBrowser("ada"), c.oak.NewBrowser()
		secret := []byte(strings.Repeat("\x01SECRET", 50))
		for name, tc := range map[string]struct {
			head string
			sent bool
		}{
			"leica.RWL":   {"IIU\x00\x18\x00\x00\x00", false},
			"leica.RAW":   {"IIU\x00\x08\x00\x00\x00", false},
			"minolta.MRW": {"\x00MRM\x00\x00\x01\x00", false},
			"renamed.dat": {"\x00MRM\x00\x00\x01\x00\x00TTWMM\x00*\x00\x00\x00\x08", false},
			"sound.raw":   {"\x00\x01\x02\x03", true},
		} {
			c.putFile("ada", "/"+name, slices.Concat([]byte(tc.head), secret))
			l := c.createLink(ada, "space", "ada", "path", "/"+name)
			got := visitor.Get(visitor.Get(l.publicURL).Matches(`href="([^"]*/get/[^"]*)"`)[0])
			if sent := strings.Contains(got.Body, "SECRET"); sent != tc.sent {
				c.t.Errorf("%s: status %d, sent: %t", name, got.StatusCode, sent)
			}
		}
	})
}

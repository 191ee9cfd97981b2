package access_test

import "testing"

// A new site never gets a name under which a house serves the circle's pages, or would serve them.
func TestSiteNames_AvoidHouseNames(t *testing.T) {
	withTestEnv(t, func(c *testEnv) {
		for title, want := range map[string]string{"Oak Street": "oak-street-2", "Mill Lane House": "mill-lane-house-2", "Hen House": "hen-house"} {
			if got, err := c.oak.Sites().AvailableName(title); err != nil || got != want {
				t.Errorf("%s: %q, %v; want %q", title, got, err, want)
			}
		}
	})
}

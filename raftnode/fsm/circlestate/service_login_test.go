package circlestate

import "testing"

func TestLoginOptions_NeedLevelFour(t *testing.T) {
	for level, want := range map[uint64]ResultCode{3: CircleLevelTooLow, 4: Done} {
		c, m := newCircleWithService(t, level)
		for _, options := range []Service{{IsPublicClient: true}, {HonorsScopes: true}, {LogoutURIs: []string{"https://wiki.example/"}}} {
			s, _ := c.view().Space(siteID)
			if out := c.apply(m[0], Command{SetSite: &SetSite{Space: siteID, IfVersion: s.ModifiedAtIndex, Site: Site{Service: &options}}}); out.Code != want {
				t.Errorf("level %d, %+v: got %q, want %q", level, options, out.Code, want)
			}
		}
	}
}

package bootconfig

import (
	"strings"
	"testing"
	_ "time/tzdata"
)

func TestParseRedhenTOML_NamesTheCause(t *testing.T) {
	for line, want := range map[string]Problem{
		`house = "` + strings.Repeat("я", 40) + `"`:     {Code: CodeNameTooLong, IsSettingLost: true},
		`password = "` + strings.Repeat("x", 300) + `"`: {Code: CodeTextTooLong, IsSettingLost: true},
		// Older releases stored such a zone, and a lost setting would make their file corrupt.
		`time_zone = "Berlin"`: {Code: CodeInvalidTimeZone},
	} {
		_, problems := ParseRedhenTOML([]byte(line))
		if len(problems) != 1 || problems[0].Code != want.Code || problems[0].IsSettingLost != want.IsSettingLost || problems[0].LineNumber != 1 {
			t.Errorf("%.30s: %+v", line, problems)
		}
	}
}

func TestGiftHints_KeepALongRecipientName(t *testing.T) {
	name := strings.Repeat("я", 40)
	if s, problems := ParseRedhenTOML(EncodeTOML(Settings{GiftHints: GiftHints{RecipientName: name}})); s.GiftHints.RecipientName != name {
		t.Errorf("got %q, %v", s.GiftHints.RecipientName, problems)
	}
}

func TestParse_NamesTheLineOfAnUnknownZoneInImagerFiles(t *testing.T) {
	for file, content := range map[string]string{
		"user-data":        "#cloud-config\nhostname: mill\n\n\ntimezone: Berlin\n",
		"rpi-preseed.toml": "config_version = '1.0'\n[system]\nhostname = 'mill'\n[locale]\ntimezone = 'Berlin'\n",
	} {
		s, problems := Parse(file, []byte(content))
		if !s.Equal(Settings{BoxName: "mill"}) || len(problems) != 1 || problems[0].Code != CodeInvalidTimeZone || problems[0].LineNumber != 5 {
			t.Errorf("%s: %v\n%s", file, problems, EncodeTOML(s))
		}
	}
}

func TestParseRedhenTOML_AppliesTheRestBesideAnUnknownZone(t *testing.T) {
	if s, _ := ParseRedhenTOML([]byte("time_zone = 'Berlin'\nhouse = 'Mill'")); s.HouseName != "Mill" || s.TimeZone != "" {
		t.Errorf("got %+v", s)
	}
}

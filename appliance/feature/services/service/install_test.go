package service

import (
	"slices"
	"strings"
	"testing"

	"redhen/appliance/feature/services/preset"
	"redhen/raftnode/fsm/circlestate"
)

func TestPresets_AreValidPrograms(t *testing.T) {
	for _, listed := range preset.All() {
		p, ok := preset.ByName(" " + strings.ToUpper(listed.Name()))
		p.Program.Image = "sha256:" + strings.Repeat("0", 64)
		if err := CheckProgram(p.Program); !ok || err != nil || p.Program.Preset != listed.Name() {
			t.Errorf("%s: %v", listed.Name(), err)
		}
	}
}

func TestPresetRedirectURIs_FollowTheHostNames(t *testing.T) {
	var s Service
	origin := func(host string) string { return "https://" + host + ":8443" }
	s.Name, s.CustomDomains = "git", []string{"code.example"}
	for _, p := range []*circlestate.Program{nil, {}} {
		if s.Program = p; PresetRedirectURIs(s, "hens.example", origin) != nil {
			t.Error("a service without a preset has implicit redirect addresses")
		}
	}
	s.Program.Preset = "gitea"
	want := []string{"https://git.hens.example:8443/user/oauth2/redhen/callback", "https://code.example:8443/user/oauth2/redhen/callback"}
	if got := PresetRedirectURIs(s, "hens.example", origin); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

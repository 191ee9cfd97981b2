package domain

import (
	"slices"
	"testing"
	"testing/synctest"
)

func expectNames(t *testing.T, m *Manager, want ...string) {
	t.Helper()
	s, _, _ := m.Settings()
	var got []string
	for i, name := range s.AllNames() {
		if got = append(got, name.HostPort()); (name.ReplacedAt == 0) != (i == 0) {
			t.Errorf("%s has ReplacedAt %d", name.HostPort(), name.ReplacedAt)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the names %q, want %q", got, want)
	}
}

func TestFormerNames_WorkUntilTheyAreEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newTestEnv(t)
		e.setName("never-used.test", 0)
		e.reachable[testAddr(1)], e.reachable[testAddr(2)] = true, true
		e.setName("a.test", 0)
		e.setName("b.test", 0)
		m := e.setName("c.test", 0)
		expectNames(t, m, "c.test", "b.test", "a.test")
		expectErrorCode(t, m.SetSettings(t.Context(), Settings{Domain: "d.test", DNSProvider: ProviderManual}), "too-many-former")
		e.disconnect(2)
		expectNames(t, e.setName("b.test", 0), "b.test", "c.test", "a.test")
		e.expectRecords("oak-street.a.test", testAddr(1))
		if _, known := m.BoxesForHost("oak-street.a.test"); !known || !slices.Contains(m.HostNames(), "a.test") {
			t.Error("the former name is not served")
		}
		expectErrorCode(t, m.EndFormerName(t.Context(), "b.test"), "not-former")
		if err := m.EndFormerName(t.Context(), "a.test"); err != nil {
			t.Fatal(err)
		}
		m.checkAndUpdate(t.Context())
		expectNames(t, m, "b.test", "c.test")
		e.expectRecords("a.test")
		e.expectRecords("oak-street.a.test")
	})
}

func TestVerifiedName_KeepsTheOldPortUntilTheNewOneWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newTestEnv(t)
		e.reachable[testAddr(1)] = true
		e.setName("a.test", 0)
		m := e.setName("a.test", AlternatePort)
		if s, _ := m.VerifiedName(); s.URL() != "https://a.test" {
			t.Errorf("links use %s while the new port is closed", s.URL())
		}
		e.openPort = AlternatePort
		if s, _ := e.setName("a.test", 0).VerifiedName(); s.URL() != "https://a.test:8443" {
			t.Errorf("links use %s after the new port has opened", s.URL())
		}
		if err := m.EndFormerName(t.Context(), "a.test"); err != nil || !m.IsVerified() {
			t.Errorf("verified: %t, error: %v", m.IsVerified(), err)
		}
		e.expectRecords("a.test", testAddr(1))
	})
}

func TestSetCTSearch_SurvivesANewName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newTestEnv(t)
		expectErrorCode(t, e.managers[e.boxes[0]].SetCTSearch(t.Context(), "off"), "not-set")
		err := e.setName("a.test", 0).SetCTSearch(t.Context(), " Off\n")
		if s, _, _ := e.setName("b.test", 0).Settings(); err != nil || s.CTSearch != CTSearchOff {
			t.Errorf("the setting is %q: %v", s.CTSearch, err)
		}
	})
}

func TestManager_StoresNothingNewBelowFormatLevel3(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newTestEnv(t)
		e.formatLevel, e.reachable[testAddr(1)] = 2, true
		e.setName("a.test", 0)
		m := e.setName("b.test", DefaultPort)
		expectNames(t, m, "b.test")
		expectErrorCode(t, m.SetSettings(t.Context(), Settings{Domain: "c.test", Port: AlternatePort, DNSProvider: ProviderManual}), "needs-update")
		expectErrorCode(t, m.SetCTSearch(t.Context(), "off"), "needs-update")
		s, _, _ := m.Settings()
		if err := m.SetCAA(t.Context(), s, "ca.test", []string{"https://ca.test/1"}); err != nil || len(e.vault.entries) != 2 || s.Port != 0 || !m.IsVerified() {
			t.Errorf("verified: %t, error: %v, vault: %s", m.IsVerified(), err, e.vault.entries)
		}
	})
}

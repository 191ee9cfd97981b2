package gateway

import (
	"net/http"
	"testing"

	"redhen/appliance/public/domain"
)

func TestNameList_FindsTheNameOfARequest(t *testing.T) {
	names := nameList{{Domain: "hens.eggs.test", Port: 8443}, {Domain: "hens.eggs.test", ReplacedAt: 9}, {Domain: "eggs.test", ReplacedAt: 5}}
	for host, want := range map[string]int{
		"hens.eggs.test:8443": 0, "Oak.hens.eggs.test.:8443": 0, "hens.eggs.test:4443": 0,
		"hens.eggs.test": 1, "oak.hens.eggs.test:443": 1,
		"eggs.test": 2, "oak.eggs.test:8443": 2,
		"a.b.eggs.test": -1, "badeggs.test": -1, "": -1,
	} {
		if got := names.indexForRequest(&http.Request{Host: host}); got != want {
			t.Errorf("%q belongs to name %d, want %d", host, got, want)
		}
	}
	if got := names.domainChangedAt(); got != 5 {
		t.Errorf("the domain changed at %d, want 5: a new port keeps passkeys valid", got)
	}
}

func TestNameList_NeedsPort443OnlyForNamesAndValidation(t *testing.T) {
	high := domain.Settings{DNSProvider: domain.ProviderDeSEC, Port: 8443}
	low := domain.Settings{DNSProvider: domain.ProviderDeSEC}
	for _, c := range []struct {
		name                                string
		names                               nameList
		hasCustomDomains, want443, want8443 bool
	}{
		{"no name", nil, true, false, false},
		{"default port", nameList{low}, false, true, false},
		{"alternate port", nameList{high}, false, false, true},
		{"former name on the other port", nameList{high, low}, false, true, true},
		{"custom domain", nameList{high}, true, true, true},
		{"manual DNS", nameList{{DNSProvider: domain.ProviderManual, Port: 8443}}, false, true, true},
	} {
		if got443, got8443 := c.names.needsPort(443, c.hasCustomDomains), c.names.needsPort(8443, c.hasCustomDomains); got443 != c.want443 || got8443 != c.want8443 {
			t.Errorf("%s: needs 443: %v, needs 8443: %v", c.name, got443, got8443)
		}
	}
}

func TestNameList_ExcludesOnlyHostsOutsideAllNames(t *testing.T) {
	names := nameList{{Domain: "hens.eggs.test"}, {Domain: "old.test", ReplacedAt: 5}}
	for host, want := range map[string]bool{
		"vault.test": true, "eggs.test": true, "vault.eggs.test": true, "bold.test": true,
		"hens.eggs.test": false, "a.b.hens.eggs.test": false, "old.test": false, "a.b.old.test": false,
	} {
		if got := names.excludes(host); got != want || nameList(nil).excludes(host) {
			t.Errorf("excludes(%q) = %v", host, got)
		}
	}
}

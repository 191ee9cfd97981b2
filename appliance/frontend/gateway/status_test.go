package gateway

import (
	"testing"
	"time"

	"redhen/appliance/public/domain"
)

func TestIsConnectingToRelay_HidesOnlyTheFirstMinuteOfAnUnverifiedRelayName(t *testing.T) {
	setAt := time.Unix(1_800_000_000, 0)
	for _, c := range []struct {
		provider         string
		age              time.Duration
		isVerified, want bool
	}{
		{domain.ProviderRelay, time.Second, false, true},
		{domain.ProviderRelay, time.Second, true, false},
		{domain.ProviderRelay, time.Minute, false, false},
		{domain.ProviderRelay, -time.Hour, false, false},
		{domain.ProviderDeSEC, time.Second, false, false},
	} {
		s := domain.Settings{DNSProvider: c.provider, CredentialsSetAt: setAt.UnixMilli()}
		if got := isConnectingToRelay(s, c.isVerified, setAt.Add(c.age)); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

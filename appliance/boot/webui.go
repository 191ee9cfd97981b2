package boot

import (
	"crypto/rand"
	"crypto/subtle"
	"encoding/binary"
	"fmt"
	"time"

	"redhen/appliance/feature/sitehost/siteloginui"
	"redhen/appliance/frontend/web"
	"redhen/provision/ident"
	"redhen/provision/p2p/lan"
	"redhen/provision/p2p/localname"
)

// webConfig returns the dependencies of the pages that package web serves itself.
func (a *Appliance) webConfig() web.Config {
	cfg := web.Config{
		BoxID: a.boxIdentity.ID, Circle: a.circle, CircleRecords: a.circle, BoxInviter: a.circle.Inviter(),
		Operations: a.operations, SessionService: a.authenticator, StatusReporter: a.statusMonitor, SpaceOpener: a.spaceProvider, LanguagePrefs: a.languagePrefs, DomainManager: a.gateway, Diagnoser: a.p2pHost,
		ClaimGuard: a.claimGuard, Handover: a.handoverManager, Splits: a.splitManager,
		SetupCodeGuard: web.NewClaimPolicy("", 0, nil).WithAltCode(func(code string) bool { return a.isValidClaimCode(code) || a.firstBoot.MatchesResetPassword(code) }),
		FirstBoot:      a.firstBoot, Inheritor: a.firstBoot, GiverLink: a.p2pHost, HostNames: a.allowedHostNames,
		ListNearbyBoxes: func() []ident.BoxID { return lanPeers(a.p2pHost.LinkStatuses(), lan.CurrentInterfaces()) },
		Now:             a.localTime, MonotonicNow: time.Now, Logger: a.log,
		Power: a.cfg.Power, OnSetup: a.setupLanguage.save, OnPasswordLogin: siteloginui.RecordAuthTime(a.oidcProvider),
		IsCatchingUp: a.raftNode.IsAnyShardBehind,
	}
	if a.boxIdentity.IsKeyless {
		cfg.ReadOnlyReason = a.DegradedReason
	} else {
		cfg.Shaper, cfg.QueryFreeBytesByBox, cfg.DiskLock = a.gateway.VisitorBandwidthShaper, a.raftNode.FreeBytesByBox, a.diskLock
	}
	if a.dataDisks != nil {
		cfg.DiskAdopter, cfg.BootsFromSDCard = a.dataDisks, true
	}
	if a.wifiController != nil {
		cfg.WifiController = a.wifiController
	}
	if a.cfg.EnableMDNSAndPortMapping {
		cfg.FindUnclaimedBoxAddrs = (&boxFinder{label: localname.UnclaimedBoxLabel, queryMDNS: localname.Lookup, now: time.Now}).listAddresses
		cfg.FindBoxAddrs = (&boxFinder{label: localname.AnyBoxLabel, queryMDNS: localname.Lookup, now: time.Now}).listAddresses
	}
	return cfg
}

// isValidClaimCode reports whether code proves ownership of the box. A gift (a box that a keeper
// has prepared for a friend) accepts only the code that was printed for it. Any other box accepts
// the code that it displays.
func (a *Appliance) isValidClaimCode(code string) bool {
	if a.firstBoot.IsGift() {
		return a.firstBoot.MatchesClaimCode(code)
	}
	return subtle.ConstantTimeCompare([]byte(code), []byte(a.claimCode)) == 1
}

// newClaimCode generates the random eight-digit code that someone outside the local network must
// enter to become the keeper of a new box.
func newClaimCode() string {
	var b [8]byte
	rand.Read(b[:]) // never fails (crypto/rand, Go 1.24)
	return fmt.Sprintf("%08d", binary.BigEndian.Uint64(b[:])%100_000_000)
}

package appliance

import (
	"os"
	"strings"

	"redhen/provision/bootconfig"
)

// hasOwnKeeper reports whether a user has ever claimed this box. A gift that has joined its circle
// is only in its giver's care until the recipient claims it with the printed code.
func (a *Appliance) hasOwnKeeper() bool {
	return a.circle.WasEverClaimed() && !(a.circle.IsUnclaimedGift() && a.firstBoot.HasClaimCode())
}

// giftDefaults returns the settings that a gift inherits from this box.
func (a *Appliance) giftDefaults() bootconfig.Settings {
	return bootconfig.Settings{
		TimeZone:    a.timeZoneName(),
		Directories: a.DirectorySettings(),
		GiftHints:   bootconfig.GiftHints{InviterAddress: a.p2pHost.TypedAddr(a.boxIdentity.ID), DirectoryNodes: a.p2pHost.DirectoryNodes()},
	}
}

// timeZoneName returns the IANA name of the box's time zone. It returns "" if the zone has no name
// or is UTC, which means that nobody has set it.
func (m *machine) timeZoneName() string {
	name := m.localTime().Location().String()
	if name == "Local" {
		target, _ := os.Readlink("/etc/localtime") // without the link, the zone has no name
		_, name, _ = strings.Cut(target, "zoneinfo/")
	}
	if strings.HasSuffix(name, "UTC") || strings.HasPrefix(name, "/") { // $TZ may name a file
		return ""
	}
	return name
}

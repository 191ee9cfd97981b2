package appliance

import (
	"path/filepath"

	"redhen/appliance/account"
	"redhen/appliance/feature/sharelink"
	"redhen/provision/statedir"
)

// newShareLinks creates the manager of the share links for people outside the circle.
func (a *Appliance) newShareLinks() *sharelink.Manager {
	return sharelink.New(sharelink.Config{
		CircleState: a.raftNode, SpaceOpener: a.spaceProvider, SecretStore: a.gateway.Vault, PasswordHasher: account.NewHasher(a.cfg.PasswordHashCost),
		KnownPastTime: a.p2pHost.TimeLowerBound, RevocationsFile: filepath.Join(a.dataPath, statedir.RevokedLinksFile), Logger: a.log,
		UploadManager: a.uploads.guests,
	})
}

// ShareLinks returns the share links of the circle, or nil if HTTP is disabled.
func (a *Appliance) ShareLinks() *sharelink.Manager { return a.shareLinks }

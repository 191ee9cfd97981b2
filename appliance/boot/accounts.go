package boot

import (
	"redhen/appliance/account"
	"redhen/appliance/feature/devices/connectui"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/frontend/dav"
	"redhen/appliance/frontend/web/passkey"
)

// accountsFeature manages the accounts of the circle and connects their apps.
func (a *Appliance) accountsFeature() feature {
	a.pages.ConnectPages = &connectui.Pages{AppPasswords: a.circle, AccountFinder: a.circle, LoginFlows: a.authenticator, Status: a.statusMonitor, PublicDomain: a.workingDomain,
		Devices: a.frontendServices.devices, Spaces: a.spaceProvider, FreshReport: a.statusMonitor.FreshReport, DescribeUploadReaders: a.describeUploadReaders}
	return feature{
		operations: ops.Accounts{Circle: a.circle, Spaces: a.spaceProvider, Audit: a.auditLog, Devices: a.frontendServices.devices}.Operations(),
		services:   []service{{name: "session revocation", run: a.sessionRevocations.Run, outlivesRequests: true}, {name: "device status", run: a.frontendServices.devices.Run}},
	}
}

func (a *Appliance) newPasswordAuthenticator() *dav.PasswordAuthenticator {
	return dav.NewPasswordAuthenticator(a.authenticator, account.DigestRealm, nil)
}

// passkeyConfig returns the configuration for passkey logins at the public name.
func (a *Appliance) passkeyConfig() passkey.Config {
	return passkey.Config{
		Store: a.circle, SessionVerifier: a.authenticator, PasskeyAuthenticator: a.authenticator.NewPasskeyAuthenticator(), LanguagePrefs: a.languagePrefs, Logger: a.log,
		RelyingParty:  a.gateway.RelyingParty,
		IsPartitioned: a.circle.Partitioned,
	}
}

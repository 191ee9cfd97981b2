package syncguard

import "redhen/appliance/files/space"

// lossRisk is the reason why a desktop app gets a data fingerprint other than the default. The app
// stores the fingerprint on disk, so the fingerprint protects its files even after it has lost its
// cookies.
type lossRisk string

const (
	riskNone lossRisk = ""
	// riskUnacknowledgedWrite means that a file from the app exists in only one house, and the app was
	// not told that the file is stored.
	riskUnacknowledgedWrite lossRisk = "asked"
	// riskPartitioned means that the app has started a sync run with the fingerprint for a
	// partitioned house. Any house that is not partitioned reports a different fingerprint.
	riskPartitioned lossRisk = "alone"
	// riskWritesLost means that the app has seen writes that the houses lack. This risk is
	// permanent, because there is no way to tell when the app has uploaded everything again.
	riskWritesLost lossRisk = "lost"
)

// DefaultFingerprint is the data fingerprint of a space while no data is at risk.
const DefaultFingerprint = "redhen"

// Fingerprint returns the data fingerprint to report to this client.
func (v *Guard) Fingerprint() string {
	switch v.state.risk {
	case riskPartitioned:
		return string(riskPartitioned)
	case riskWritesLost:
		return string(riskWritesLost) + "-" + v.state.detail
	}
	return DefaultFingerprint
}

// AcknowledgeWrite returns nil if the client may be told that its file is stored, given the number
// of houses that have a copy. Otherwise it returns [space.ErrNotYetReplicated]. A desktop app then
// finds the file in its next sync run, which has a different fingerprint.
func (v *Guard) AcknowledgeWrite(copies int) error {
	if copies > 1 || !v.jar.isDesktop || v.state.risk == riskPartitioned || v.state.risk == riskWritesLost {
		return nil
	}
	if _, uncommitted, err := v.readState.ReadToken(v.ctx); err == nil && !uncommitted { // one house is enough to commit
		return nil
	}
	v.state.risk, v.ackWithheld = riskUnacknowledgedWrite, true
	return space.ErrNotYetReplicated
}

// beginSyncRun advances the loss risk at the start of a sync run. A run with a changed fingerprint
// restores the files that others have deleted since the previous run, and keeps both versions of
// the files that they have changed. The default fingerprint therefore returns only in a run before
// which nothing has changed.
func (v *Guard) beginSyncRun(connected bool, albums albumTokenCheck) {
	if len(albums.lostTokens) > 0 {
		v.state.risk, v.state.detail = riskWritesLost, shortDigest(append(albums.lostTokens, v.state.detail)...)
	}
	if v.state.risk != riskUnacknowledgedWrite && v.state.risk != riskPartitioned {
		return
	}
	token, uncommitted, err := v.readState.ReadToken(v.ctx)
	tokenDigest := shortDigest(append(albums.tokens, token)...)
	switch {
	case !connected || uncommitted || albums.hasUncommitted || err != nil:
		v.state.risk, v.state.detail = riskPartitioned, ""
	case v.state.risk == riskUnacknowledgedWrite || v.state.detail == tokenDigest:
		v.state.risk, v.state.detail = riskNone, ""
	default:
		v.state.detail = tokenDigest
	}
}

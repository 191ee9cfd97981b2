package syncguard

import "redhen/appliance/files/space"

// A doubt is why a desktop app is told another fingerprint than the usual one. The app stores the fingerprint on its
// disk, so that protects its files also when it has lost its cookies.
type lossRisk string

const (
	riskNone lossRisk = ""
	// riskUnacknowledged: a file of the app is kept in one house, and it was not told that it is stored.
	riskUnacknowledged lossRisk = "asked"
	// riskPartitioned: it has begun a run with the fingerprint for that, and any house that is not alone tells it another.
	riskPartitioned lossRisk = "alone"
	// riskLost: it has seen what the houses lack. That stays: nobody knows when it has sent everything again.
	riskLost lossRisk = "lost"
)

// DefaultFingerprint is the fingerprint of a space while nothing is in doubt.
const DefaultFingerprint = "redhen"

// Fingerprint returns the one to tell this program.
func (v *Guard) Fingerprint() string {
	switch v.state.risk {
	case riskPartitioned:
		return string(riskPartitioned)
	case riskLost:
		return string(riskLost) + "-" + v.state.detail
	}
	return DefaultFingerprint
}

// AcknowledgeWrite returns nil when the program may be told that its file is stored, which so many houses have; else space.ErrNotYetReplicated.
// A desktop app then finds the file in its next run, which has another fingerprint.
func (v *Guard) AcknowledgeWrite(copies int) error {
	if copies > 1 || !v.jar.isDesktop || v.state.risk == riskPartitioned || v.state.risk == riskLost {
		return nil
	}
	if _, uncommitted, err := v.readState.ReadToken(v.ctx); err == nil && !uncommitted { // one house is all that decides
		return nil
	}
	v.state.risk, v.ackWithheld = riskUnacknowledged, true
	return space.ErrNotYetReplicated
}

// beginSyncRun moves the doubt on. A run with another fingerprint undoes what others removed since the last one, and
// keeps both sides of what they changed: so the usual one comes back in a run before which nothing has happened.
func (v *Guard) beginSyncRun(connected bool, albums albumCheck) {
	if len(albums.lost) > 0 {
		v.state.risk, v.state.detail = riskLost, shortDigest(append(albums.lost, v.state.detail)...)
	}
	if v.state.risk != riskUnacknowledged && v.state.risk != riskPartitioned {
		return
	}
	token, uncommitted, err := v.readState.ReadToken(v.ctx)
	tokenDigest := shortDigest(append(albums.tokens, token)...)
	switch {
	case !connected || uncommitted || albums.uncommitted || err != nil:
		v.state.risk, v.state.detail = riskPartitioned, ""
	case v.state.risk == riskUnacknowledged || v.state.detail == tokenDigest:
		v.state.risk, v.state.detail = riskNone, ""
	default:
		v.state.detail = tokenDigest
	}
}

package circlestate

import (
	"slices"

	"redhen/provision/ident"
)

// LoginOptionsMinFormatLevel is the format level from which a service can be a public client, have
// logout URIs, and limit its claims to the requested scopes.
const LoginOptionsMinFormatLevel = 4

// hasLoginOptions reports whether s is a service that needs LoginOptionsMinFormatLevel.
func (s *Space) hasLoginOptions() bool {
	return s != nil && s.IsService() && (s.Site.Service.IsPublicClient || s.Site.Service.HonorsScopes || len(s.Site.Service.LogoutURIs) > 0)
}

// mergeLoginOptions sets the login options of merged. If both sides changed an option, it allows
// only what both allow. A circle below LoginOptionsMinFormatLevel gets none of them.
func (b *branchDiff) mergeLoginOptions(merged, source, target *Service, side func(setting byte) changedSide) {
	if b.target.FormatLevel() < LoginOptionsMinFormatLevel {
		return
	}
	common := slices.DeleteFunc(slices.Clone(target.LogoutURIs), func(uri string) bool { return !slices.Contains(source.LogoutURIs, uri) })
	merged.LogoutURIs = pick(side(settingLogoutURIs), source.LogoutURIs, target.LogoutURIs, common)
	merged.IsPublicClient = pick(side(settingPublicClient), source.IsPublicClient, target.IsPublicClient, source.IsPublicClient && target.IsPublicClient)
	merged.HonorsScopes = target.HonorsScopes
}

// AccessHistories returns the changes of a service's audience, of which there is at least one, and
// the ID of its last removal or restoration, or zero. A token that refers to them stays invalid
// when access is taken away and later given back. They need ThreeWayMergeMinFormatLevel.
func (v View) AccessHistories(id ident.ShardID) (audience ChangeHistory, lastRemoval uint64) {
	s, _ := v.Space(id)
	return v.settingHistory(historyKey(id, settingAudience, ""), spaceSettings(s)), v.changeHistory(softDeleteHistoryKey(id)).lastChangeID()
}

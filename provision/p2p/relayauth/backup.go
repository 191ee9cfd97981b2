package relayauth

import (
	"slices"

	"redhen/provision/ident"
)

// MaxBackupLinks is the number of links that one box can register.
const MaxBackupLinks = 64

// BackupLink names a backup host of a box and that of its partner. Neither has the roster.
type BackupLink [2]ident.BoxID

// SetBackupLinks replaces the links of a box. While the box is a member, the relay connects the two
// ends of each link with each other only, and charges the box's circle.
func (r *Registry) SetBackupLinks(box ident.BoxID, links []BackupLink) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.backupLinks[box] = links[:min(len(links), MaxBackupLinks)]
	r.indexBackupHosts()
}

// indexBackupHosts brings tenantByBackupHost up to date. The caller must hold r.mu.
func (r *Registry) indexBackupHosts() {
	index := map[ident.BoxID]*tenantState{}
	for box, links := range r.backupLinks {
		t := r.tenantByBox[box]
		if t == nil {
			delete(r.backupLinks, box)
			continue
		}
		for _, l := range links {
			for _, id := range l {
				if index[id] == nil || r.tenantByBackupHost[id] == t {
					index[id] = t
				}
			}
		}
	}
	r.tenantByBackupHost = index
}

// chargeBackupLink reports whether a box has registered the link between a and b. If so, that box's
// circle pays for their traffic from now on. The caller must hold r.mu.
func (r *Registry) chargeBackupLink(a, b ident.BoxID) bool {
	if r.tenantByBox[b] != nil || r.unlockIdentities[b].tenant != nil {
		return false // nobody can open a way to another circle's box
	}
	for box, links := range r.backupLinks {
		if slices.Contains(links, BackupLink{a, b}) || slices.Contains(links, BackupLink{b, a}) {
			r.tenantByBackupHost[a], r.tenantByBackupHost[b] = r.tenantByBox[box], r.tenantByBox[box]
			return true
		}
	}
	return false
}

package boot

import (
	"path/filepath"
	"time"

	"redhen/appliance/account/audit"
	"redhen/appliance/feature/security"
	"redhen/provision/ident"
	"redhen/provision/statedir"
)

// auditFeature tells users what was done in their name. It must precede the features whose operations
// use a.auditLog.
func (a *Appliance) auditFeature() feature {
	a.auditLog = audit.Open(audit.Config{
		Box: a.boxIdentity.ID, RaftNode: a.raftNode, Vault: a.gateway.Vault, FilePath: filepath.Join(a.dataPath, statedir.AuditOutboxFile),
		SendMail: a.alertNotifier.SendNotice, Now: func() time.Time { return a.raftNode.AgreedTime().In(a.localTime().Location()) }, Logger: a.log,
	})
	pages := &security.Pages{Log: a.auditLog, RemovePasskey: a.circle.RemovePasskey}
	a.pages.ResetWarning = pages.ResetWarning
	return feature{pages: pagesOf(pages), services: []service{{name: "audit", run: a.auditLog.Run}}}
}

func (a *Appliance) recordPasswordReset(user ident.AccountID, helper string, err error) {
	a.auditLog.RecordCommand(err, user, audit.PasswordReset, helper)
}

package ops

import (
	"redhen/appliance/account/audit"
	"redhen/appliance/frontend/api"
	"redhen/provision/ident"
)

// AuditFor returns log if a caller on the socket acts for a user other than this box's keeper. Otherwise
// it returns nil, which records nothing.
func AuditFor(log *audit.Log, by api.Caller, user ident.AccountID) *audit.Log {
	if by.IsAtMachine() && user != by.Account {
		return log
	}
	return nil
}

// AuditRead records that a caller on the socket reads a space that this box's keeper does not own.
func AuditRead(log *audit.Log, by api.Caller, spaceName string) {
	if by.IsAtMachine() {
		log.RecordRead(spaceName, by.Account)
	}
}

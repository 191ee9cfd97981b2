package ops

import (
	"redhen/appliance/account/audit"
	"redhen/appliance/frontend/api"
	"redhen/provision/ident"
)

// auditFor returns log if a caller on the socket acts for a user other than this box's keeper. Otherwise
// it returns nil, which records nothing.
func auditFor(log *audit.Log, by api.Caller, user ident.AccountID) *audit.Log {
	if by.IsAtMachine() && user != by.Account {
		return log
	}
	return nil
}

// auditRead records that a caller on the socket reads a space that this box's keeper does not own.
func auditRead(log *audit.Log, by api.Caller, spaceName string) {
	if by.IsAtMachine() {
		log.RecordRead(spaceName, by.Account)
	}
}

package boxapi

import "redhen/appliance/frontend/api"

// Unlock unlocks a box that is waiting for its disk key.
var Unlock = api.Op[UnlockRequest, api.None]{Route: "POST /v1/unlock", Access: api.AtMachine, Modes: api.WhenLocked, Page: "/unlock"}

// UnlockRequest unlocks a locked box.
type UnlockRequest struct {
	Secret string `json:"secret"` // a password, the recovery code or the disk key
}

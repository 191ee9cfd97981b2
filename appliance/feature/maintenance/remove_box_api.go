package maintenance

import "redhen/appliance/frontend/api"

var (
	// Retire makes the box leave its circle.
	Retire = api.StreamOp[RetireRequest, RetireProgress]{Route: "POST /v1/retire", Access: api.BoxKeeper, NeedsPassword: true}
	// CancelRetire stops the box from leaving its circle, if it has not finished leaving yet.
	CancelRetire = api.Op[api.None, api.None]{Route: "DELETE /v1/retire", Access: api.BoxKeeper}
)

// RetireProgress is one line of the progress stream of a box that is leaving the circle. The last
// line has Done or Error set.
type RetireProgress struct {
	UnreplicatedChangeCount int        `json:"waiting,omitempty"` // changes that no other house has yet
	RemainingSpaceCount     int        `json:"spaces,omitempty"`  // spaces that are still on this box
	NeededForQuorum         bool       `json:"needed,omitempty"`  // the other boxes cannot commit without this box yet
	Done                    bool       `json:"done,omitempty"`
	Error                   *api.Error `json:"error,omitempty"`
}

// FinalStatus implements [api.ProgressLine].
func (r RetireProgress) FinalStatus() (bool, *api.Error) { return r.Done, r.Error }

// RetireRequest asks this box to leave the circle. TypedBoxName must be the name of the box.
type RetireRequest struct {
	TypedBoxName string `json:"confirm"`
}

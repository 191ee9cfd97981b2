package splits

import (
	"redhen/appliance/feature/splits/circlesplit"
	"redhen/appliance/frontend/api"
	"redhen/provision/ident"
)

var (
	// PreviewSplit describes what would happen if some boxes left the circle to form their own.
	PreviewSplit = api.Op[SplitRequest, SplitPreview]{
		Route: "POST /v1/split/preview", Aliases: []string{"POST /v1/part/look"}, Access: api.Keeper,
	}
	// SignSplit submits a keeper's signature for a circle split.
	SignSplit = api.Op[SplitRequest, circlesplit.SignResult]{Route: "POST /v1/split", Aliases: []string{"POST /v1/part"}, Access: api.Keeper}
	// CopyBeforeSplit copies files so that both the leaving and the staying boxes have every user's
	// files.
	CopyBeforeSplit = api.Op[SplitRequest, api.None]{Route: "POST /v1/split/copy", Aliases: []string{"POST /v1/part/copy"}, Access: api.Keeper}
	// WithdrawSplit withdraws a keeper's signature for a circle split.
	WithdrawSplit = api.Op[SplitRequest, api.None]{Route: "POST /v1/split/withdraw", Aliases: []string{"POST /v1/part/withdraw"}, Access: api.Keeper}
	// RecreateCircle makes a box that is no longer a member of its circle continue as a circle of
	// its own.
	RecreateCircle = api.Op[RecreateCircleRequest, RecreateCircleResult]{Route: "POST /v1/refound", Access: api.BoxKeeper}
)

// SplitRequest is a keeper's request concerning a circle split, in which the listed boxes leave to
// form their own circle.
type SplitRequest struct {
	LeavingBoxes []string `json:"boxes"`
	KeeperLogin  string   `json:"keeper" self:"true"`
	Password     string   `json:"password,omitempty"` // the keeper's password; needed only to sign the split
	// AllowOneSidedFiles allows the circle to split even if some user's files would end up only on
	// the leaving boxes or only on the staying boxes.
	AllowOneSidedFiles bool `json:"anyway,omitempty"`
	// Owners limits [CopyBeforeSplit] to the files of these users, unless it is nil.
	Owners []ident.AccountID `json:"-"`
}

// SplitPreview holds, as sentences, what a keeper should know before signing a circle split.
type SplitPreview struct {
	LeavingBoxesText     string   `json:"going"`
	StayingBoxesText     string   `json:"staying"`
	OneSidedDataMessages []string `json:"copies"`
	// HasOneSidedFiles reports that after the circle split, some user's files would be only on the
	// leaving boxes or only on the staying boxes.
	HasOneSidedFiles       bool   `json:"lopsided"`
	RequiredSignersMessage string `json:"signs"`
}

// RecreateCircleRequest asks a box that is no longer a member of its circle to continue as a circle
// of its own.
type RecreateCircleRequest struct {
	Name        string `json:"name"`
	KeeperLogin string `json:"keeper" self:"true"`
	Password    string `json:"password"`
	// ExcludeOtherBoxes leaves out of the new circle the other boxes that left the old circle
	// together with this box.
	ExcludeOtherBoxes bool `json:"alone,omitempty"`
	// KeptBoxes are the exceptions to ExcludeOtherBoxes.
	KeptBoxes []ident.BoxID `json:"-"`
}

// RecreateCircleResult names the new circle in which a box continues after leaving its old one.
// JoinsExistingCircle reports that another box had already created the new circle, so this box
// joins it.
type RecreateCircleResult struct {
	CircleName          string `json:"circle"`
	JoinsExistingCircle bool   `json:"moves,omitempty"`
}

package page

import "redhen/appliance/health/status"

// RemedyLink is the page on which a person does the one thing that helps against a fault.
type RemedyLink struct{ Path, LabelKey string } // Key is that of the text on its button

// remedyLinks are the faults that have such a page.
func remedyLinks() map[status.FaultCode]RemedyLink {
	return map[status.FaultCode]RemedyLink{
		status.CodeSplitBrain:          {"/circle/sides", "go.sides"},
		status.CodeRejoinRequested:     {"/circle/home", "go.home"},
		status.CodeSingleHouse:         {"/invite/box", "go.invite"},
		status.CodeTooFewHouses:        {"/invite/box", "go.invite"},
		status.CodeHouseOffline:        {"/circle#houses", "go.circle"},
		status.CodeHouseLongOffline:    {"/circle#houses", "go.circle"},
		status.CodePartitioned:         {"/circle#houses", "go.circle"},
		status.CodePetitionPending:     {"/circle#houses", "go.circle"},
		status.CodeDrillFailed:         {"/circle/drill", "go.drill"},
		status.CodeBoxStolen:           {"/me", "go.me"},
		status.CodeWifiJoinFailed:      {"/wifi", "go.wifi"},
		status.CodeSameHouse:           {"/box/care", "go.same"},
		status.CodeDNSTokenStolen:      {"/circle/name", "go.name"},
		status.CodeDNSTokenRefused:     {"/circle/name", "go.name"},
		status.CodeNamePointsElsewhere: {"/circle/name", "go.name"},
	}
}

// remedyLinkFor returns where to go about a fault, nil for those that have no page.
func remedyLinkFor(code status.FaultCode) *RemedyLink {
	if l, ok := remedyLinks()[code]; ok {
		return &l
	}
	return nil
}

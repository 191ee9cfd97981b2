package p2p

import "redhen/provision/p2p/p2papi"

// Package p2papi declares and documents these types.
type (
	ConnectProblem  = p2papi.ConnectProblem
	Diagnosis       = p2papi.Diagnosis
	Directory       = p2papi.Directory
	DirectoryCheck  = p2papi.DirectoryCheck
	DirectoryStatus = p2papi.DirectoryStatus
	LinkState       = p2papi.LinkState
	LinkStatus      = p2papi.LinkStatus
	Member          = p2papi.Member
	OpenTicket      = p2papi.OpenTicket
	PairingTarget   = p2papi.PairingTarget
	ProtocolAccess  = p2papi.ProtocolAccess
	Reachability    = p2papi.Reachability
	RouterFacts     = p2papi.RouterFacts
	Stream          = p2papi.Stream
)

// Package p2papi declares and documents these constants.
const (
	AllowAllRelayClients  = p2papi.AllowAllRelayClients
	AllowDeparted         = p2papi.AllowDeparted
	AllowMembers          = p2papi.AllowMembers
	AllowPairing          = p2papi.AllowPairing
	AllowRentedRelays     = p2papi.AllowRentedRelays
	AllowUnlockIdentities = p2papi.AllowUnlockIdentities
	DirectoryIPFS         = p2papi.DirectoryIPFS
	DirectoryMainline     = p2papi.DirectoryMainline
	LinkDirect            = p2papi.LinkDirect
	LinkDown              = p2papi.LinkDown
	LinkRelayed           = p2papi.LinkRelayed
	ProblemBlocked        = p2papi.ProblemBlocked
	ProblemDirectoriesOff = p2papi.ProblemDirectoriesOff
	ProblemNoDirectory    = p2papi.ProblemNoDirectory
	ProblemNoSign         = p2papi.ProblemNoSign
	ProblemNone           = p2papi.ProblemNone
)

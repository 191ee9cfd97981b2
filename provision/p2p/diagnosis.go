package p2p

import (
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/portmap"
)

// ConnectProblem is the reason why this box has no link to another box.
type ConnectProblem int

const (
	// ProblemNone means that the boxes are linked, or that it is too early to name a reason.
	ProblemNone ConnectProblem = iota
	// ProblemDirectoriesOff means that the known addresses do not answer, and that this box may
	// not ask any directory for new ones.
	ProblemDirectoriesOff
	// ProblemNoDirectory means that no directory answers. The internet may work nevertheless,
	// because some networks block directories.
	ProblemNoDirectory
	// ProblemNoSign means that a directory answers, but has no sign of life from the other box.
	ProblemNoSign
	// ProblemBlocked means that the other box is online, but the routers block each other.
	ProblemBlocked
)

// RouterFacts describes the router in front of a box, as far as that box has found out.
type RouterFacts struct {
	IsKnown       bool           // false if the other box has not published these facts
	PortMapStatus portmap.Status // the router's answer to UPnP, NAT-PMP and PCP
	IsCarrierNAT  bool           // another NAT is upstream, so forwarding a port does not help
	IsSymmetric   bool           // the NAT uses a different port for each destination
	HasIPv6       bool           // the box has a public IPv6 address
	Port          int            // the port on which the box listens, and which a keeper would forward
}

// Diagnosis explains why this box has no link to another box.
type Diagnosis struct {
	Problem   ConnectProblem
	Since     time.Time // when this box began to look for the other box
	Own, Peer RouterFacts
}

// Diagnose explains why box is not linked. box is a member, or an inviter that was passed to
// [Host.ConnectPairingPartner].
func (h *Host) Diagnose(box ident.BoxID) Diagnosis { return Diagnosis{} }

// DiagnoseTicket explains why no box has connected with the open ticket that has the given ID.
// Its problem is [ProblemNoSign] while nobody has tried the ticket.
func (h *Host) DiagnoseTicket(ticketID string) Diagnosis { return Diagnosis{} }

// Package rules turns [Facts] into a [status.Report], and holds the only table of fault rules.
// Its functions are pure: they do no I/O and take the current time from the facts. Package status
// defines the terms that the comments use.
package rules

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"redhen/appliance/health/facts"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/pair"
	"redhen/raftnode"
	"redhen/raftnode/fsm/placement"
)

// Facts holds everything that was observed at one moment. It is the only input of a report.
type Facts struct {
	Translator *i18n.Translator // the language of the report; nil means English
	Now        time.Time        // its location is the time zone of all formatted times
	StartedAt  time.Time        // when the program started on this box
	LocalBoxID ident.BoxID
	Circle     facts.Circle
	// BoxStatuses holds the status that each box reported about itself. Boxes that did not answer
	// are missing.
	BoxStatuses []raftnode.Status
	// PeerLinks describes the connections from this box to the others. If a box has no entry, its
	// heartbeats alone determine its connection status.
	PeerLinks []p2papi.LinkStatus
	// AnyBoxInternetReachable is set if some box of the circle is reachable from the internet.
	AnyBoxInternetReachable bool
	// DHTAllowed is set if boxes may use public DHT peers to find each other. DHTInUse is set if
	// they currently do.
	DHTAllowed, DHTInUse bool
	// RentedRelays lists the rented relay servers through which this box is reachable. They forward
	// traffic but are not members of any circle.
	RentedRelays []addrbook.RentedRelay
	// Reachability is what this box knows about its own inbound and outbound connectivity.
	// InboundObstacles is what the other boxes reported about theirs. Both may be unset.
	Reachability     p2papi.Reachability
	InboundObstacles map[ident.BoxID]addrbook.Obstacle
	// Diagnoses explains why boxes are not connected, and PeerPort is the port on which this box
	// listens for them. Both may be unset.
	Diagnoses map[ident.BoxID]p2papi.Diagnosis
	PeerPort  int
	DiskSpace facts.DiskSpace
	// RetainedBytes is the size of each user's trash and old versions on this box. It is measured only
	// while less than a tenth of the disk is free, or the disk is full.
	RetainedBytes map[ident.AccountID]int64
	// FreeBytesByBox is the free space of each box. Boxes are asked for it only while some data is not
	// fully replicated.
	FreeBytesByBox map[ident.BoxID]int64
	// UserQuotas holds the quota of each user. CapacityShortages lists the boxes that have no space
	// for a replica.
	UserQuotas        map[ident.AccountID]raftnode.UserQuota
	CapacityShortages []placement.CapacityShortage
	// LostFiles lists, for each space, the files whose content no box and no backup has.
	LostFiles map[ident.ShardID][]facts.LostFile
	// FileAuthors returns the users who have files in a space, or false if they are unknown. It may be
	// nil. It is a function because it is slow, and needed only while a shared space is in danger.
	FileAuthors func(ident.ShardID) ([]ident.AccountID, bool)
	// Hardware describes the machine that this box runs on.
	Hardware facts.Hardware
	Release  facts.Release
	// CardSettingsProblems lists the problems with the settings on the SD card.
	CardSettingsProblems []facts.Translatable
	// RepairedStateFiles lists the state files of this box that were repaired at startup.
	RepairedStateFiles []string
	Wifi               facts.Wifi
	// PublicName describes the domain name under which the circle is reachable from the internet.
	// It is nil if the circle has none.
	PublicName *facts.PublicName
	// Relays describes the rented relays that this box uses, including those that are down.
	Relays []facts.Relay
	// Backups lists the places that receive encrypted backups. The report describes them again.
	Backups    []status.Backup
	BackupCode status.BackupCodeState
	// Restore describes the contents that are still expected from those places.
	Restore facts.Restore
	// OverduePartners and HeldPartners name the backup partners that this box stores for, and whose
	// backups are overdue or wait for the keeper's consent to pruning.
	OverduePartners, HeldPartners []string
	// Recovery says what the encrypted backups have of the files that the circle has lost.
	Recovery Recovery
	// UnlockRequests lists the locked boxes that wait for a keeper's approval.
	UnlockRequests []facts.UnlockRequest
	// UnprotectedBoxes names the boxes that disk encryption cannot protect until a person acts.
	UnprotectedBoxes []string
	// DownServices and UnsavedServices are collected only for alerts and for requested reports,
	// because that takes a request to every box.
	DownServices, UnsavedServices []string
	// Programs lists the hosted programs that have a lasting problem.
	Programs []facts.Program
	// Bursts is collected only for alerts. The home page has its own card for them.
	Bursts []facts.Burst
	// StoppedDevices is collected only for alerts, for the same reason.
	StoppedDevices []facts.StoppedDevice
	// SecretsExposed is set while a box that has left the circle still knows the key that encrypts
	// the circle's stored secrets, or the private keys of its certificates.
	SecretsExposed bool
	// Departure is set if this box has split from the circle or was declared stolen. It is nil
	// while the box is a member.
	Departure *facts.Departure
	// Expulsion is set if the other boxes declared this box lost and removed it. Otherwise it is
	// nil.
	Expulsion *facts.Expulsion
	// SplitBrain is set if this box's group of houses and another group each declared the other
	// lost and continued the circle independently. Otherwise it is nil.
	SplitBrain *facts.SplitBrain
	// RejoinRequests lists the removed boxes that are asking this box to let them rejoin.
	RejoinRequests []facts.RejoinRequest
	// IssuedTickets lists the invitations for new boxes that this box issued.
	IssuedTickets []pair.IssuedTicket
	// LANBoxes lists the boxes that this box reaches on its local network.
	LANBoxes []ident.BoxID
	// JoinTimes holds when this box first saw each box in its circle, by its own clock. It has no time
	// for the boxes that were members when this box started.
	JoinTimes map[ident.BoxID]time.Time
	// ReplicationHistory is the replication history of the spaces up to this moment.
	ReplicationHistory History
}

// SuspectedSameHouseBoxes returns the boxes that this box reaches on its local network although they
// are registered in other houses. It omits those for which a keeper has confirmed that the houses
// differ.
func (f Facts) SuspectedSameHouseBoxes() (list []facts.Box) {
	var self facts.Box
	for _, b := range f.Circle.Boxes {
		if b.ID == f.LocalBoxID {
			self = b
		}
	}
	for _, b := range f.Circle.Boxes {
		answered := slices.Contains(self.LANBoxesInOtherHouses, b.ID) || slices.Contains(b.LANBoxesInOtherHouses, self.ID) // the keeper of either box has confirmed that the houses differ
		if b.HouseID != self.HouseID && slices.Contains(f.LANBoxes, b.ID) && !answered {
			list = append(list, b)
		}
	}
	return list
}

// BuildReport builds the report for the given facts. It is a pure function.
func BuildReport(f Facts) status.Report { return *evaluateFacts(f).report }

// evaluateFacts builds the report and returns it with the context in which the fault rules ran.
func evaluateFacts(f Facts) *ruleContext {
	t := newFactIndex(f)
	r := status.Report{Circle: f.Circle.Name, CircleID: string(f.Circle.ID), Time: f.Now, Spaces: t.buildSpaces(), RemovalPetitions: f.Circle.RemovalPetitions, Machine: machineInfo(f.Hardware, f.Now)}
	r.Houses, r.SpaceHosting = t.buildHouses(r.Spaces), t.spaceHosting
	r.SplitOffSpaces = splitOffSpaces(f)
	t.fillConnectivityDiagnoses(r.Houses)
	r.Discovery, r.Quotas = buildDiscoveryStatus(f), t.buildQuotas()
	for _, b := range f.Circle.Boxes {
		if b.ID == f.LocalBoxID {
			r.BoxName, r.House = b.Name, t.houseName(b.HouseID)
		}
	}
	for _, b := range f.Backups {
		b.Description = b.Describe(f.Translator, f.Now)
		r.Backups = append(r.Backups, b)
	}
	if f.Circle.LastDrill != nil {
		r.LastDrill = describeDrill(f.Translator, *f.Circle.LastDrill, f.Now)
	}
	f.ReplicationHistory = f.ReplicationHistory.advance(f, t)
	s := &ruleContext{Facts: f, index: t, report: &r}
	s.fillRestore()
	r.Replication = slices.Grow(r.Replication, len(r.Spaces))
	for i, sp := range r.Spaces {
		if sf := f.Circle.Spaces[i]; sp.ID != ident.CircleShard || len(r.Spaces) == 1 { // the summary covers users' files, so skip the circle state unless it is the only shard
			k := t.buildReplication(sp, r.Houses, f.ReplicationHistory)
			if sp.AwaitsBackup {
				k.Restore = r.Restore
			}
			countLeaderlessSpace(r.Houses, sp, k)
			r.Replication = append(r.Replication, status.SpaceReplication{
				Replication:       k,
				Committed:         s.buildCommitted(sf, k),
				Name:              sp.Name,
				OwnerName:         cmp.Or(sf.Title, sf.OwnerName, sf.AlbumOwnerName, sf.Name),
				CreatedAt:         sf.CreatedAt,
				LostFiles:         lostFilesForReport(f.LostFiles[sp.ID]),
				UnreplicatedNames: t.shardStatus(f.LocalBoxID, sp.ID).UnsentFileNames,
				Contributions:     t.buildContributions(sp, sf),
				PossibleAuthors:   t.logins(sf.PossibleAuthors),
				FindAuthors:       t.authorFinder(sp.ID),
			})
		}
	}
	r.Faults = findFaults(s)
	r.AuthorFaults = findAuthorFaults(s)
	if r.Summary = r.OverallSummary(f.Translator, true); f.Departure != nil {
		r.Summary = status.Summary{Safety: status.LevelCritical, Text: f.Translator.Translate("left-circle.calm")}
	}
	r.SafetyVerdict, r.SummaryText = r.Summary.Safety.Verdict(), strings.TrimSpace(r.Summary.Text+" "+r.Summary.Note)
	return s
}

// describeDrill returns a copy of d with Description filled in.
func describeDrill(tr *i18n.Translator, d status.DrillResult, now time.Time) *status.DrillResult {
	key := "drill.was.bad"
	if d.Passed {
		key = "drill.was"
	}
	d.Description = tr.Translate(key, "house", d.HouseName, "when", tr.FormatRelativeTime(d.Time, now), "by", d.StartedBy)
	return &d
}

// splitOffSpaces returns the report entries for the spaces that stayed with the other side of a
// circle split.
func splitOffSpaces(f Facts) (list []status.Space) {
	for _, b := range f.Circle.SplitOffSpaces {
		list = append(list, status.Space{
			ID: b.ID, Name: b.Name, Title: cmp.Or(b.PrivateTitle, b.Name), Lost: true, OtherSideHouses: b.HouseNames, OwnerID: b.OwnerID, MemberLogins: b.MemberLogins, PrivateTitle: b.PrivateTitle,
		})
	}
	return list
}

func (fi *factIndex) buildQuotas() (r status.Quotas) {
	if len(fi.facts.UserQuotas) > 0 {
		r.ByUser = map[ident.AccountID]status.UserQuota{}
	}
	for user, a := range fi.facts.UserQuotas {
		p := status.UserQuota{UsedBytes: a.UsedBytes}
		if a.HasLimit {
			p.LimitBytes = &a.LimitBytes
		}
		r.ByUser[user] = p
	}
	for _, b := range fi.facts.Circle.Boxes {
		if b.BlocksEarlyPurge() {
			r.OutdatedBoxes = append(r.OutdatedBoxes, fi.facts.Translator.FormatBoxAndHouse(b.Name, fi.houseName(b.HouseID)))
		}
	}
	return r
}

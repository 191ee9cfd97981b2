package statedir

import (
	"io/fs"
	"path"
	"slices"
	"strings"
)

// Kind describes one kind of file in the state directory.
type Kind struct {
	Name        string // the name used in the table in raftnode/DESIGN.md
	Pattern     string // path.Match pattern for the path relative to the state directory
	Description string
	Scope       Scope
	Backup      BackupPolicy
	Transient   bool // losing the file loses no data, and startup does not need it
}

// Scope says whether a file belongs to the circle or to the machine, and thus whether it survives a
// reset of the box.
type Scope int

// The scopes of a file.
const (
	ScopeCircle  Scope = iota // comes from the circle or the keeper; deleted when the box is reset
	ScopeMachine              // survives a reset of the box
)

// BackupPolicy says whether package atomicfile keeps a backup copy of a file in the state
// directory, and whether a missing file indicates data loss.
type BackupPolicy int

// The backup policies.
const (
	NoBackup          BackupPolicy = iota
	BackedUpPermanent              // has a fixed name and is deleted at most by a reset of the box, so a missing file was lost
	BackedUpRemovable              // may legitimately be missing at any time
)

// Kinds returns all kinds of files that a state directory can contain.
func Kinds() []Kind {
	const (
		shard       = ShardsDir + "/*"
		state       = shard + SuffixDB
		quarantined = SuffixQuarantined + "*"
		hashes      = ChunksDir + "/[0-9a-f][0-9a-f]"
	)
	return []Kind{
		{Name: "key", Pattern: KeyFile, Description: "the box's key: PKCS #8 in PEM, as openssl reads it"},
		{Name: "spare key", Pattern: BackupKeyFile, Description: "the same once more"},
		{Name: "key aside", Pattern: KeyFile + quarantined, Description: "a key file that did not hold the box's key"},
		{Name: "plate", Pattern: SignedBoxInfoFile, Description: "the box's names and friends, signed, for when the directory cannot be read"},
		{Name: "former", Pattern: PreResetDirPrefix + "*", Description: "a folder with all that the box had when it was stuck and began anew"},

		{Name: "log", Pattern: RaftLogDir + "/*" + SuffixLogSegment, Description: "a segment of the raft log of all replicas"},
		{Name: "log aside", Pattern: RaftLogDir + quarantined + "/*" + SuffixLogSegment, Description: "a segment of a log that was found damaged"},

		{Name: "state", Pattern: state, Description: "a replica's catalog or directory"},
		{Name: "state aside", Pattern: state + quarantined, Description: "a state that was found damaged"},
		{Name: "branch", Pattern: shard + SuffixBranch, Description: "a state that gave way, until what it has is home"},
		{Name: "branch aside", Pattern: shard + SuffixBranch + quarantined, Description: "a branch that was found damaged"},

		{Name: "counts", Pattern: ShardsDir + "/" + WatermarksFile, Description: "where the logs of the other boxes were known to end", Backup: BackedUpRemovable},
		{Name: "used", Pattern: shard + SuffixUsedReplicaID, Description: "the highest replica number that the box gave up", Backup: BackedUpRemovable},
		{Name: "numberless", Pattern: ShardsDir + "/" + ReplicaIDsLostFile, Description: "says that the box has lost its notes of used numbers"},
		{Name: "second", Pattern: state + SuffixStateBackup, Description: "the second copy of a state, a little behind it"},
		{Name: "loss", Pattern: shard + SuffixLossReport, Description: "what was lost with a state that was restored in part"},
		{Name: "lost", Pattern: state + SuffixLogLost, Description: "says that a replica's votes are lost"},
		{Name: "reset", Pattern: state + SuffixLogReset, Description: "the index at which a replica's log is about to begin anew"},
		{Name: "era", Pattern: shard + SuffixPendingEraIntent, Description: "an era that is about to begin", Backup: BackedUpRemovable},
		{Name: "way", Pattern: ShardsDir + "/" + PendingMergeFile, Description: "says that the box is giving way to another branch", Backup: BackedUpRemovable},
		{Name: "ended", Pattern: shard + SuffixSpaceEnded, Description: "since when a space is known to be ended", Backup: BackedUpRemovable},

		{Name: "snapshot", Pattern: state + SuffixSnapshot + "*", Description: "a state for another box to fetch", Transient: true},
		{Name: "received", Pattern: state + SuffixReceivedSnapshot + "*", Description: "a snapshot that is being fetched", Transient: true},
		{Name: "rebuilt", Pattern: state + SuffixRebuiltState, Description: "a state that is being fetched to heal with", Transient: true},
		{Name: "theirs", Pattern: shard + SuffixPeerState, Description: "another box's state, to compare with or to go on from"},
		{Name: "mine", Pattern: shard + SuffixPeerState + SuffixPartialBranch, Description: "a branch that is being written", Transient: true},

		{Name: "journal", Pattern: JournalsDir + "/*" + SuffixDB, Description: "the writes to a space that are not decided yet"},
		{Name: "journal copy", Pattern: shard + SuffixJournal, Description: "the same bytes as a journal"},
		{Name: "third journal", Pattern: ChunksDir + "/*" + SuffixJournal, Description: "those bytes once more, for which no answer waits"},
		{Name: "journal aside", Pattern: JournalsDir + "/*" + SuffixDB + quarantined, Description: "a journal that was found damaged"},

		{Name: "chunk", Pattern: hashes + "/*", Description: "bytes of files, named by their hash"},
		{Name: "chunk aside", Pattern: ChunksDir + "/" + CorruptChunksDir + "/*", Description: "a chunk that was found damaged"},
		{Name: "leases", Pattern: ChunksDir + "/" + LeasesFile, Description: "the chunks that are kept for writes under way"},
		{Name: "condemned", Pattern: ChunksDir + "/" + UnreferencedChunksFile, Description: "since when nothing names a chunk"},
		{Name: "running", Pattern: UptimeFile, Description: "for how long the box has run in all", Backup: BackedUpPermanent},
		{Name: "scrub", Pattern: ScrubProgressFile, Description: "how far the scrub is, and what it found", Backup: BackedUpPermanent},

		{Name: "names", Pattern: shard + SuffixNameIndex, Description: "the names in a large space as they once were, for searches", Transient: true},
		{Name: "facts", Pattern: ThumbnailsDir + "/*" + SuffixPhotoMetadata, Description: "when each photo of a space was taken, and where its print is"},
		{Name: "prints", Pattern: ThumbnailsDir + "/*" + SuffixThumbnails, Description: "a small picture of each photo of a space"},

		{Name: "members", Pattern: MembersFile, Description: "who the members were, for when the directory cannot be read", Backup: BackedUpPermanent},
		{Name: "addresses", Pattern: PeerAddressesFile, Description: "where the other boxes were reached", Backup: BackedUpPermanent},
		{Name: "tickets", Pattern: TicketsFile, Description: "the secrets of the invites that this box made", Backup: BackedUpPermanent},
		{Name: "last run", Pattern: LastRunTimeFile, Description: "when the box last ran, by which it notices a restore", Backup: BackedUpRemovable},
		{Name: "marker", Pattern: RestoreMarkerFile, Description: "a file whose ctime shows whether the directory was copied", Transient: true},
		{Name: "copies", Pattern: HouseLastSyncTimesFile, Description: "when each house had everything last", Backup: BackedUpPermanent},
		{Name: "logouts", Pattern: RevokedSessionsFile, Description: "the sessions that were ended at this box; the directory has them, too", Backup: BackedUpPermanent},
		{Name: "logins", Pattern: LoginAddressHashesFile, Description: "hashes of the addresses at which people logged in", Backup: BackedUpPermanent},
		{Name: "pick", Pattern: BranchChoiceFile, Description: "with which branch of the circle the keeper goes on", Backup: BackedUpPermanent},
		{Name: "drill", Pattern: DrillReportFile, Description: "the report of the last fire drill", Backup: BackedUpPermanent},
		{Name: "relays", Pattern: RentedRelaysFile, Description: "the rented relays that the keeper named, a line for each", Backup: BackedUpPermanent},
		{Name: "strangers", Pattern: PublicDHTSwitchFile, Description: "whether strangers may help the boxes to find each other", Backup: BackedUpPermanent},
		{Name: "visitors", Pattern: ServeVisitorsSwitchFile, Description: "whether this box serves visitors, or only passes them on", Backup: BackedUpPermanent},
		{Name: "imports", Pattern: PhotoImportJobsFile, Description: "the imports of photos that this box is doing, and how the last ones ended", Backup: BackedUpRemovable},
		{Name: "told", Pattern: ReportedAlertsFile, Description: "the faults of which this box has told its keeper by itself", Backup: BackedUpRemovable},
		{Name: "ended links", Pattern: RevokedLinksFile, Description: "the links that were ended at this box, until the circle has heard of it", Backup: BackedUpRemovable},
		{Name: "torch", Pattern: InheritanceWaitFile, Description: "for how long inheritances have waited, and signs of life that the circle has yet to hear", Backup: BackedUpRemovable},
		{Name: "sent", Pattern: VisitorTrafficFile, Description: "how many bytes visitors got of this box lately", Backup: BackedUpRemovable},
		{Name: "wish", Pattern: RequestedDomainFile, Description: "a free name that this box has asked for", Backup: BackedUpRemovable},

		{Name: "seed", Pattern: BootConfigFile, Description: "the settings of the card", Scope: ScopeMachine, Backup: BackedUpPermanent},
		{Name: "anew", Pattern: PendingResetFile, Description: "says that the box begins anew, until nothing of its circle is left", Scope: ScopeMachine},
		{Name: "installed", Pattern: InstalledUpdateFile, Description: "what an update installed, over the restart", Scope: ScopeMachine, Backup: BackedUpRemovable},
		{Name: "release", Pattern: UpdatesDir + "/" + LastUpdateFile, Description: "the last update file, for friends", Scope: ScopeMachine},
		{Name: "offer", Pattern: UpdatesDir + "/" + LastUpdateInfoFile, Description: "which release that is", Scope: ScopeMachine, Backup: BackedUpPermanent},
		{Name: "update notes", Pattern: UpdatesDir + "/" + UpdateHistoryFile, Description: "which updates were put off, or did not do well", Scope: ScopeMachine, Backup: BackedUpPermanent},
		{Name: "arriving", Pattern: UpdatesDir + "/" + IncomingUpdatePrefix + "*", Description: "an update file that is coming in", Scope: ScopeMachine, Transient: true},
		{Name: "crash", Pattern: CrashReportFile, Description: "why the program died soon after its start", Scope: ScopeMachine, Transient: true},
		{Name: "lock", Pattern: LockFile, Description: "held by the one program that runs on the directory", Scope: ScopeMachine, Transient: true},
		{Name: "socket", Pattern: ControlSocket, Description: "where commands reach the program", Scope: ScopeMachine, Transient: true},

		backupKind(ScopeCircle),
	}
}

// backupKind returns the Kind of a ".new" file, which is either the backup copy or a temporary
// version of the file without that suffix. The parameter l is the scope of that other file, which
// the ".new" file shares.
func backupKind(l Scope) Kind {
	return Kind{Name: "spare", Pattern: "*" + SuffixNew, Description: "the checked copy of a note, or a file that gets its name when it is whole", Scope: l, Transient: true}
}

// KindOf returns the kind of a file, given its slash-separated path relative to the state
// directory.
func KindOf(file string) (k Kind, known bool) {
	if strings.HasPrefix(file, PreResetDirPrefix) {
		file, _, _ = strings.Cut(file, "/")
	}
	if original, ok := strings.CutSuffix(file, SuffixNew); ok {
		if k, known = KindOf(original); known {
			k = backupKind(k.Scope)
		}
		return k, known
	}
	for _, k := range Kinds() {
		if ok, _ := path.Match(k.Pattern, file); ok { // all patterns are well-formed
			return k, true
		}
	}
	return Kind{}, false
}

// TopLevelPatterns returns path.Match patterns for the top-level files and directories of the state
// directory that have scope l. No directory contains both files that survive a reset of the box and
// files that do not.
func (l Scope) TopLevelPatterns() []string {
	var patterns []string
	for _, k := range Kinds() {
		if top, _, _ := strings.Cut(k.Pattern, "/"); k.Scope == l && k != backupKind(l) && !slices.Contains(patterns, top) {
			patterns = append(patterns, top)
		}
	}
	return patterns
}

// UnknownFiles returns the files in a state directory that match no kind. It skips whatever it
// cannot read.
func UnknownFiles(dir fs.FS) []string {
	var unknown []string
	fs.WalkDir(dir, ".", func(file string, e fs.DirEntry, err error) error {
		if _, known := KindOf(file); err == nil && !e.IsDir() && !known {
			unknown = append(unknown, file)
		}
		return nil
	})
	return unknown
}

// Package statedir names every file below a box's state directory, and locks it for one process.
//
// Code takes its names from here, and [Kinds] lists what they add up to. What becomes of a
// box when a file of some kind is damaged stands in raftnode/DESIGN.md.
package statedir

// Names in the state directory itself. [Kinds] says what each is.
const (
	KeyFile                 = "box.key"
	BackupKeyFile           = "spare.key"
	NameplateFile           = "plate"
	MembersFile             = "members"
	PeerAddressesFile       = "addresses"
	TicketsFile             = "tickets"
	LastInSyncFile          = "copies"
	LastRunFile             = "last-run"
	RestoreMarkerFile       = "marker"
	RevokedSessionsFile     = "logouts"
	RevokedLinksFile        = "ended-links"
	LoginAddressesFile      = "logins"
	BranchChoiceFile        = "pick"
	ImportJobsFile          = "imports"
	DrillReportFile         = "drill"
	RelaysFile              = "relays"
	PublicDHTSwitchFile     = "strangers"
	ServeVisitorsSwitchFile = "visitors"
	VisitorTrafficFile      = "sent"
	RequestedDomainFile     = "wished-name"
	ReportedAlertsFile      = "told"
	HandoverFile            = "torch"
	UptimeFile              = "running"
	ScrubProgressFile       = "scrub"
	SeedConfigFile          = "seed.toml"
	InstalledUpdateFile     = "update.json"
	PendingResetFile        = "anew"
	CrashReportFile         = "crash"
	LockFile                = "lock"
	ControlSocket           = "redhen.sock"
)

// Folders in the state directory.
const (
	RaftLogDir        = "raftlog"
	ShardsDir         = "shards"
	JournalsDir       = "journal"
	ChunksDir         = "chunks"
	ThumbnailsDir     = "prints"
	UpdatesDir        = "update"
	PreResetDirPrefix = "former-" // a day follows
)

// Names in Shards.
const (
	WatermarksFile     = "counts"
	PendingMergeFile   = "way"
	ReplicaIDsLostFile = "numberless"
)

// Names in Chunks, beside a folder for each first byte of a hash.
const (
	LeasesFile             = "leases"
	UnreferencedChunksFile = "condemned"
	CorruptChunksDir       = "damaged"
)

// Names in Updates.
const (
	LastUpdateFile       = "last.update"
	LastUpdateInfoFile   = "last.json"
	UpdateHistoryFile    = "notes.json"
	IncomingUpdatePrefix = "new-" // a number follows
)

// Endings, by what they follow. Behind those with a dash stands a number.
const (
	// any name
	SuffixNew         = ".new"
	SuffixQuarantined = ".damaged-"

	// a number, in Log
	SuffixLogSegment = ".seg"

	// a shard and a replica's number, in Shards; SuffixDB also a shard, in Journals
	SuffixDB     = ".db"
	SuffixBranch = ".branch"

	// a shard, in Shards
	SuffixLossReport    = ".loss"
	SuffixUsedReplicaID = ".used"
	SuffixPendingEra    = ".era"
	SuffixSpaceEnded    = ".ended"
	SuffixNameIndex     = ".names"
	SuffixPeerState     = ".theirs"
	SuffixPartialBranch = ".mine" // behind SuffixPeerState

	// the copies of a journal: a shard, in Shards and in Chunks; kept aside, the name of the first
	SuffixJournal       = ".journal"
	SuffixSecondJournal = ".other"
	SuffixThirdJournal  = ".third"

	// a shard, in Prints
	SuffixPhotoMetadata = ".facts"
	SuffixThumbnails    = ".prints"

	// the name of a state
	SuffixStateBackup      = ".second"
	SuffixLogLost          = ".lost"
	SuffixLogReset         = ".reset"
	SuffixRebuiltState     = ".rebuilt"
	SuffixSnapshot         = ".snapshot-"
	SuffixReceivedSnapshot = ".received-"
)

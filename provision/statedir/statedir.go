// Package statedir defines the name of every file in a box's state directory, and locks the
// directory for one process.
//
// All other code takes its file names from this package, and [FileKinds] lists the resulting paths.
// raftnode/DESIGN.md describes what happens to a box when a file of each kind is corrupt.
//
// A shard is one Raft group with its data, and a replica is a box's copy of a shard. A chunk is a
// piece of a user's file. A journal stores writes that Raft has not committed yet. A branch is a
// replica state whose history was not continued.
package statedir

// Files at the top level of the state directory. [FileKinds] describes each of them.
const (
	KeyFile                 = "box.key"
	BackupKeyFile           = "spare.key"
	SignedBoxInfoFile       = "plate"
	FallbackMembersFile     = "members"
	PeerAddressesFile       = "addresses"
	MappedPortFile          = "mapped-port"
	TypedAddressesFile      = "typed-addresses"
	DirectoryNodesFile      = "directory-nodes"
	TicketsFile             = "tickets"
	HouseLastSyncTimesFile  = "copies"
	LastRunTimeFile         = "last-run"
	RestoreMarkerFile       = "marker"
	RevokedSessionsFile     = "logouts"
	RevokedLinksFile        = "ended-links"
	LoginAddressHashesFile  = "logins"
	CircleBranchChoiceFile  = "pick"
	PhotoImportJobsFile     = "imports"
	FireDrillReportFile     = "drill"
	RentedRelaysFile        = "relays"
	PublicDHTSwitchFile     = "strangers"
	ServeVisitorsSwitchFile = "visitors"
	VisitorTrafficFile      = "sent"
	LocalCertsFile          = "certificates"
	TrafficCountFile        = "traffic"
	VoltageDropsFile        = "voltage"
	SetupLanguageFile       = "language"
	KeeperShareFile         = "keeper-share"
	HostingConsentFile      = "hosting"
	UpdateKeysFile          = "update-keys"
	PartnersFile            = "partners"
	RequestedDomainFile     = "wished-name"
	AuditOutboxFile         = "audit-outbox"
	DeviceUploadsFile       = "device-uploads"
	ReportedAlertsFile      = "told"
	InheritanceWaitFile     = "torch"
	UptimeFile              = "running"
	ScrubProgressFile       = "scrub"
	BootConfigFile          = "seed.toml"
	InstalledUpdateFile     = "update.json"
	PendingResetFile        = "anew"
	CrashReportFile         = "crash"
	SelfTestFile            = "selftest" // also the prefix of the test's temporary files
	LockFile                = "lock"
	ControlSocket           = "redhen.sock"
	ImportSpoolPrefix       = "import-" // followed by a number
)

// Directories in the state directory.
const (
	RaftLogDir        = "raftlog"
	ShardsDir         = "shards"
	JournalsDir       = "journal"
	ChunksDir         = "chunks"
	ThumbnailsDir     = "prints"
	UpdatesDir        = "update"
	UploadsDir        = "uploads"
	ServicesDir       = "services"
	PartnerBackupsDir = "partner-backups"
	ProgramsDir       = "programs"
	RestoreDir        = "restore"
	PreResetDirPrefix = "former-" // followed by a date
)

// Files in [ShardsDir].
const (
	BacklogsFile       = "backlogs"
	WatermarksFile     = "counts"
	PendingMergeFile   = "way"
	ReplicaIDsLostFile = "numberless"
)

// Entries in [ChunksDir], which also has one subdirectory for each first byte of a chunk hash.
const (
	ChunkLeasesFile        = "leases"
	UnreferencedChunksFile = "condemned"
	CorruptChunksDir       = "damaged"
)

// Prefixes of the files in [UploadsDir]. Each is followed by the ID of an upload.
const (
	UserUploadPrefix  = "user-"
	GuestUploadPrefix = "guest-"
)

// Files in [UpdatesDir].
const (
	LastUpdateBundleFile = "last.update"
	LastUpdateInfoFile   = "last.json"
	UpdateHistoryFile    = "notes.json"
	IncomingUpdatePrefix = "new-" // followed by a number
)

// File name suffixes, grouped by what precedes them. A suffix that ends in a dash is followed by a
// number.
const (
	// These suffixes can be appended to any file name.
	SuffixNew         = ".new"
	SuffixQuarantined = ".damaged-"

	// This suffix follows the segment number in the name of a file in [RaftLogDir].
	SuffixLogSegment = ".seg"

	// This suffix follows a service's ID in [ServicesDir]. The file exists while the box holds the
	// program's lease, or may have changes that it has neither saved nor set aside.
	SuffixServiceRun = ".run"

	// These suffixes follow a shard ID and a replica ID in the name of a file in [ShardsDir].
	// [SuffixDB] also follows a shard ID in [JournalsDir].
	SuffixDB     = ".db"
	SuffixBranch = ".branch"

	// These suffixes follow a shard ID in the name of a file in [ShardsDir].
	SuffixLossReport              = ".loss"
	SuffixHighestRetiredReplicaID = ".used"
	SuffixPendingEraIntent        = ".era"
	SuffixSpaceEndedSince         = ".ended"
	SuffixNameIndex               = ".names"
	SuffixPeerState               = ".theirs"
	SuffixPartialBranch           = ".mine" // appended to a file name that ends in SuffixPeerState

	// These suffixes name the redundant copies of a journal, the file that stores uncommitted
	// writes. [SuffixJournal] follows a shard ID, in [ShardsDir] and in [ChunksDir]. When a corrupt
	// journal is quarantined, its other two copies get the name of the quarantined first copy plus
	// one of the other two suffixes.
	SuffixJournal       = ".journal"
	SuffixSecondJournal = ".other"
	SuffixThirdJournal  = ".third"

	// These suffixes follow a shard ID in the name of a file in [ThumbnailsDir].
	SuffixPhotoMetadata = ".facts"
	SuffixThumbnails    = ".prints"

	// These suffixes are appended to the name of a replica's state file.
	SuffixStateBackup      = ".second"
	SuffixRedoLog          = ".redo"
	SuffixLogLost          = ".lost"
	SuffixLogReset         = ".reset"
	SuffixRebuiltState     = ".rebuilt"
	SuffixSnapshot         = ".snapshot-"
	SuffixReceivedSnapshot = ".received-"
)

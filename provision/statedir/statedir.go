// Package statedir names every file below a box's state directory, and locks it for one process.
//
// Code takes its names from here, and [Kinds] lists what they add up to. What becomes of a
// box when a file of some kind is damaged stands in raftnode/DESIGN.md.
package statedir

// Names in the state directory itself. [Kinds] says what each is.
const (
	Key        = "box.key"
	SpareKey   = "spare.key"
	Plate      = "plate"
	Members    = "members"
	Addresses  = "addresses"
	Tickets    = "tickets"
	Copies     = "copies"
	LastRun    = "last-run"
	Marker     = "marker"
	Logouts    = "logouts"
	EndedLinks = "ended-links"
	Logins     = "logins"
	Pick       = "pick"
	Imports    = "imports"
	Drill      = "drill"
	Relays     = "relays"
	Strangers  = "strangers"
	Visitors   = "visitors"
	Sent       = "sent"
	Wish       = "wished-name"
	Told       = "told"
	Torch      = "torch"
	Running    = "running"
	Scrub      = "scrub"
	Seed       = "seed.toml"
	Installed  = "update.json"
	Anew       = "anew"
	Crash      = "crash"
	Lock       = "lock"
	Socket     = "redhen.sock"
)

// Folders in the state directory.
const (
	Log      = "raftlog"
	Shards   = "shards"
	Journals = "journal"
	Chunks   = "chunks"
	Prints   = "prints"
	Updates  = "update"
	Former   = "former-" // a day follows
)

// Names in Shards.
const (
	Counts     = "counts"
	Way        = "way"
	Numberless = "numberless"
)

// Names in Chunks, beside a folder for each first byte of a hash.
const (
	Leases    = "leases"
	Condemned = "condemned"
	BadChunks = "damaged"
)

// Names in Updates.
const (
	Release     = "last.update"
	Offer       = "last.json"
	UpdateNotes = "notes.json"
	Arriving    = "new-" // a number follows
)

// Endings, by what they follow. Behind those with a dash stands a number.
const (
	// any name
	DotNew     = ".new"
	DotDamaged = ".damaged-"

	// a number, in Log
	DotSegment = ".seg"

	// a shard and a replica's number, in Shards; DotDB also a shard, in Journals
	DotDB     = ".db"
	DotBranch = ".branch"

	// a shard, in Shards
	DotLoss   = ".loss"
	DotUsed   = ".used"
	DotEra    = ".era"
	DotEnded  = ".ended"
	DotNames  = ".names"
	DotTheirs = ".theirs"
	DotMine   = ".mine" // behind DotTheirs

	// the copies of a journal: a shard, in Shards and in Chunks; kept aside, the name of the first
	DotJournal = ".journal"
	DotOther   = ".other"
	DotThird   = ".third"

	// a shard, in Prints
	DotFacts  = ".facts"
	DotPrints = ".prints"

	// the name of a state
	DotSecond   = ".second"
	DotLost     = ".lost"
	DotReset    = ".reset"
	DotRebuilt  = ".rebuilt"
	DotSnapshot = ".snapshot-"
	DotReceived = ".received-"
)

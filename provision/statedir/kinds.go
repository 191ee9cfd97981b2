package statedir

import (
	"io/fs"
	"path"
	"slices"
	"strings"
)

// Kind is a kind of file.
type Kind struct {
	Name    string // as the table in raftnode/DESIGN.md calls it
	Pattern string // of its path below the state directory, for path.Match
	What    string
	Life    Life
	Note    Note
	Passing bool // nothing is lost with it, and a start needs none
}

// Life says to what a file belongs.
type Life int

// The lives.
const (
	OfCircle   Life = iota // the box has it from its circle or its keeper; it goes when the box begins anew
	OfComputer             // it stays when the box begins anew
)

// Note says whether a file is a note with a spare (package onefile), and what it means when it is missing.
type Note int

// The sorts of notes.
const (
	NoNote    Note = iota
	Lasting        // it has one name, and nobody removes it within its life: if it is missing, it was lost
	ForAWhile      // it may be missing at any time
)

// Kinds returns all kinds of files.
func Kinds() []Kind {
	const (
		shard  = Shards + "/*"
		state  = shard + DotDB
		aside  = DotDamaged + "*"
		hashes = Chunks + "/[0-9a-f][0-9a-f]"
	)
	return []Kind{
		{Name: "key", Pattern: Key, What: "the box's key: PKCS #8 in PEM, as openssl reads it"},
		{Name: "spare key", Pattern: SpareKey, What: "the same once more"},
		{Name: "key aside", Pattern: Key + aside, What: "a key file that did not hold the box's key"},
		{Name: "plate", Pattern: Plate, What: "the box's names and friends, signed, for when the directory cannot be read"},
		{Name: "former", Pattern: Former + "*", What: "a folder with all that the box had when it was stuck and began anew"},

		{Name: "log", Pattern: Log + "/*" + DotSegment, What: "a segment of the raft log of all replicas"},
		{Name: "log aside", Pattern: Log + aside + "/*" + DotSegment, What: "a segment of a log that was found damaged"},

		{Name: "state", Pattern: state, What: "a replica's catalog or directory"},
		{Name: "state aside", Pattern: state + aside, What: "a state that was found damaged"},
		{Name: "branch", Pattern: shard + DotBranch, What: "a state that gave way, until what it has is home"},
		{Name: "branch aside", Pattern: shard + DotBranch + aside, What: "a branch that was found damaged"},

		{Name: "counts", Pattern: Shards + "/" + Counts, What: "where the logs of the other boxes were known to end", Note: ForAWhile},
		{Name: "used", Pattern: shard + DotUsed, What: "the highest replica number that the box gave up", Note: ForAWhile},
		{Name: "numberless", Pattern: Shards + "/" + Numberless, What: "says that the box has lost its notes of used numbers"},
		{Name: "second", Pattern: state + DotSecond, What: "the second copy of a state, a little behind it"},
		{Name: "loss", Pattern: shard + DotLoss, What: "what was lost with a state that was restored in part"},
		{Name: "lost", Pattern: state + DotLost, What: "says that a replica's votes are lost"},
		{Name: "reset", Pattern: state + DotReset, What: "the index at which a replica's log is about to begin anew"},
		{Name: "era", Pattern: shard + DotEra, What: "an era that is about to begin", Note: ForAWhile},
		{Name: "way", Pattern: Shards + "/" + Way, What: "says that the box is giving way to another branch", Note: ForAWhile},
		{Name: "ended", Pattern: shard + DotEnded, What: "since when a space is known to be ended", Note: ForAWhile},

		{Name: "snapshot", Pattern: state + DotSnapshot + "*", What: "a state for another box to fetch", Passing: true},
		{Name: "received", Pattern: state + DotReceived + "*", What: "a snapshot that is being fetched", Passing: true},
		{Name: "rebuilt", Pattern: state + DotRebuilt, What: "a state that is being fetched to heal with", Passing: true},
		{Name: "theirs", Pattern: shard + DotTheirs, What: "another box's state, to compare with or to go on from"},
		{Name: "mine", Pattern: shard + DotTheirs + DotMine, What: "a branch that is being written", Passing: true},

		{Name: "journal", Pattern: Journals + "/*" + DotDB, What: "the writes to a space that are not decided yet"},
		{Name: "journal copy", Pattern: shard + DotJournal, What: "the same bytes as a journal"},
		{Name: "third journal", Pattern: Chunks + "/*" + DotJournal, What: "those bytes once more, for which no answer waits"},
		{Name: "journal aside", Pattern: Journals + "/*" + DotDB + aside, What: "a journal that was found damaged"},

		{Name: "chunk", Pattern: hashes + "/*", What: "bytes of files, named by their hash"},
		{Name: "chunk aside", Pattern: Chunks + "/" + BadChunks + "/*", What: "a chunk that was found damaged"},
		{Name: "leases", Pattern: Chunks + "/" + Leases, What: "the chunks that are kept for writes under way"},
		{Name: "condemned", Pattern: Chunks + "/" + Condemned, What: "since when nothing names a chunk"},
		{Name: "running", Pattern: Running, What: "for how long the box has run in all", Note: Lasting},
		{Name: "scrub", Pattern: Scrub, What: "how far the scrub is, and what it found", Note: Lasting},

		{Name: "names", Pattern: shard + DotNames, What: "the names in a large space as they once were, for searches", Passing: true},
		{Name: "facts", Pattern: Prints + "/*" + DotFacts, What: "when each photo of a space was taken, and where its print is"},
		{Name: "prints", Pattern: Prints + "/*" + DotPrints, What: "a small picture of each photo of a space"},

		{Name: "members", Pattern: Members, What: "who the members were, for when the directory cannot be read", Note: Lasting},
		{Name: "addresses", Pattern: Addresses, What: "where the other boxes were reached", Note: Lasting},
		{Name: "tickets", Pattern: Tickets, What: "the secrets of the invites that this box made", Note: Lasting},
		{Name: "last run", Pattern: LastRun, What: "when the box last ran, by which it notices a restore", Note: ForAWhile},
		{Name: "marker", Pattern: Marker, What: "a file whose ctime shows whether the directory was copied", Passing: true},
		{Name: "copies", Pattern: Copies, What: "when each house had everything last", Note: Lasting},
		{Name: "logouts", Pattern: Logouts, What: "the sessions that were ended at this box; the directory has them, too", Note: Lasting},
		{Name: "logins", Pattern: Logins, What: "hashes of the addresses at which people logged in", Note: Lasting},
		{Name: "pick", Pattern: Pick, What: "with which branch of the circle the keeper goes on", Note: Lasting},
		{Name: "drill", Pattern: Drill, What: "the report of the last fire drill", Note: Lasting},
		{Name: "relays", Pattern: Relays, What: "the rented relays that the keeper named, a line for each", Note: Lasting},
		{Name: "strangers", Pattern: Strangers, What: "whether strangers may help the boxes to find each other", Note: Lasting},
		{Name: "visitors", Pattern: Visitors, What: "whether this box serves visitors, or only passes them on", Note: Lasting},
		{Name: "imports", Pattern: Imports, What: "the imports of photos that this box is doing, and how the last ones ended", Note: ForAWhile},
		{Name: "told", Pattern: Told, What: "the faults of which this box has told its keeper by itself", Note: ForAWhile},
		{Name: "ended links", Pattern: EndedLinks, What: "the links that were ended at this box, until the circle has heard of it", Note: ForAWhile},
		{Name: "torch", Pattern: Torch, What: "for how long inheritances have waited, and signs of life that the circle has yet to hear", Note: ForAWhile},
		{Name: "sent", Pattern: Sent, What: "how many bytes visitors got of this box lately", Note: ForAWhile},
		{Name: "wish", Pattern: Wish, What: "a free name that this box has asked for", Note: ForAWhile},

		{Name: "seed", Pattern: Seed, What: "the settings of the card", Life: OfComputer, Note: Lasting},
		{Name: "anew", Pattern: Anew, What: "says that the box begins anew, until nothing of its circle is left", Life: OfComputer},
		{Name: "installed", Pattern: Installed, What: "what an update installed, over the restart", Life: OfComputer, Note: ForAWhile},
		{Name: "release", Pattern: Updates + "/" + Release, What: "the last update file, for friends", Life: OfComputer},
		{Name: "offer", Pattern: Updates + "/" + Offer, What: "which release that is", Life: OfComputer, Note: Lasting},
		{Name: "update notes", Pattern: Updates + "/" + UpdateNotes, What: "which updates were put off, or did not do well", Life: OfComputer, Note: Lasting},
		{Name: "arriving", Pattern: Updates + "/" + Arriving + "*", What: "an update file that is coming in", Life: OfComputer, Passing: true},
		{Name: "crash", Pattern: Crash, What: "why the program died soon after its start", Life: OfComputer, Passing: true},
		{Name: "lock", Pattern: Lock, What: "held by the one program that runs on the directory", Life: OfComputer, Passing: true},
		{Name: "socket", Pattern: Socket, What: "where commands reach the program", Life: OfComputer, Passing: true},

		spare(OfCircle),
	}
}

// spare is the kind of what stands beside a file of another kind, in that one's life.
func spare(l Life) Kind {
	return Kind{Name: "spare", Pattern: "*" + DotNew, What: "the checked copy of a note, or a file that gets its name when it is whole", Life: l, Passing: true}
}

// KindOf returns the kind of the file with a path below the state directory, written with slashes.
func KindOf(file string) (k Kind, known bool) {
	if strings.HasPrefix(file, Former) {
		file, _, _ = strings.Cut(file, "/")
	}
	if whole, is := strings.CutSuffix(file, DotNew); is {
		if k, known = KindOf(whole); known {
			k = spare(k.Life)
		}
		return k, known
	}
	for _, k := range Kinds() {
		if is, _ := path.Match(k.Pattern, file); is { // the patterns are good ones
			return k, true
		}
	}
	return Kind{}, false
}

// Tops returns patterns for the files and folders in the state directory itself that
// belong to a life. No folder has files of both.
func (l Life) Tops() []string {
	var tops []string
	for _, k := range Kinds() {
		if top, _, _ := strings.Cut(k.Pattern, "/"); k.Life == l && k != spare(l) && !slices.Contains(tops, top) {
			tops = append(tops, top)
		}
	}
	return tops
}

// Strays returns the files of a state directory that are of no kind. It passes over what it cannot read.
func Strays(dir fs.FS) []string {
	var strays []string
	fs.WalkDir(dir, ".", func(file string, e fs.DirEntry, err error) error {
		if _, known := KindOf(file); err == nil && !e.IsDir() && !known {
			strays = append(strays, file)
		}
		return nil
	})
	return strays
}

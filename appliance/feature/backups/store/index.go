package store

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"io"
	"iter"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"time"

	"redhen/appliance/feature/backups/format"
	"redhen/raftnode/storage/vfs"
)

// The index file lists the objects that are known to be durable. It is a sequence of frames: a
// 4-byte length, the content, and a checksum that includes the frame's offset. The first frame is
// the history as JSON. Each of the next 256 has the objects of one prefix. Any further frame is a
// batch of objects that was appended later.
const (
	indexFile    = "index"
	recordSize   = 24
	maxFrameSize = 16 << 20
	sizeUnit     = 512
	day          = 24 * time.Hour
	maxClock     = 65000 * day // days must fit into 16 bits
)

// objectState says what the newest commit means for an object.
type objectState uint8

const (
	uploaded objectState = iota // stored after the newest commit
	live                        // needed by the newest snapshot
	unused                      // needed by earlier snapshots only
	released                    // like unused, but it does not count towards holding pruning
)

// object is the bookkeeping for one object. Its days are those of [history.Clock].
type object struct {
	name  format.Name
	units uint16 // the size of the file, in multiples of sizeUnit
	// The days are those of the commits that needed the object. If none did, firstDay is after lastDay,
	// or the state is uploaded.
	firstDay, lastDay uint16
	state             objectState
	// isAbsent means that the file is missing or set aside. The record stays, so that the store knows
	// which snapshots are broken, and which of them need the object once it is back.
	isAbsent bool
	// isLate means that a commit on the first day may have done without the object.
	isLate bool
	// returnMonth is 0 unless a commit has needed the object again after one that did not. It is then
	// the month of the last such return, modulo returnMonths, plus 1. It is transientMark if a commit
	// on the object's only day has dropped it.
	returnMonth uint8
}

// The bits of a record's flags. An older release ignores that byte, and then finds an absent file missing.
const (
	absentFlag       = 1
	lateFlag         = 2
	returnMonthShift = 2
)

func (o *object) flags() uint8 {
	flags := o.returnMonth << returnMonthShift
	if o.isAbsent {
		flags |= absentFlag
	}
	if o.isLate {
		flags |= lateFlag
	}
	return flags
}

func newObject(name format.Name, size int) object {
	return object{name: name, units: uint16((size + crc32.Size + sizeUnit - 1) / sizeUnit)}
}

func (o *object) size() int64 { return int64(o.units) * sizeUnit }

// history is the bookkeeping for commits.
type history struct {
	// Clock is the time that counts for pruning. It advances when the store commits, prunes or is full.
	Clock time.Duration
	// Time and Uptime are the readings of the box's two clocks when Clock last advanced.
	Time   time.Time
	Uptime time.Duration
	// Described is the number of the snapshot to which the objects' states refer, or 0.
	Described int
	Snapshots []snapshot
	// Pruned holds the sizes of the unused objects that have expired since the last confirmation. Each
	// is added at its first day, and subtracted on the day after its last.
	Pruned map[uint16]int64
	// PeakBytes is the size of the largest snapshot since the last confirmation.
	PeakBytes int64
	// Aside describes the files of objects that are set aside, by their base names.
	Aside map[string]asideFile `json:",omitempty"`
	// Incomplete lists the incomplete snapshots, and LastIncomplete is the highest number that one has had.
	Incomplete     []incompleteSnapshot `json:",omitempty"`
	LastIncomplete int                  `json:",omitempty"`
	// LatePeaks has, for each recent day, the most that one snapshot had of the objects that were added
	// after that day's first commit.
	LatePeaks map[uint16]int64 `json:",omitempty"`
	// Full is nil unless the store has refused data since the last commit.
	Full *fullPeriod `json:",omitempty"`
}

// fullPeriod says since when a store has been full, and how much had been uploaded by then.
type fullPeriod struct {
	Since         time.Duration
	UploadedBytes int64
}

// snapshot is the bookkeeping for one header.
type snapshot struct {
	Number int
	Size   int64
	Clock  time.Duration
	// HasExactDays means that no object of the snapshot has a later first day. Releases up to format
	// level 4 do not ensure that, and drop all of these fields when they rewrite the index.
	HasExactDays bool `json:",omitempty"`
	IsMonthly    bool `json:",omitempty"` // the first of its month
	IsLastOfDay  bool `json:",omitempty"` // the next commit was on a later day
	IsSpare      bool `json:",omitempty"` // it has had its 30 days
	IsSuspect    bool `json:",omitempty"` // its header is set aside
	IsAdopted    bool `json:",omitempty"` // the index has lost track of its objects
	pin
}

func dayOf(clock time.Duration) uint16 { return uint16(min(max(clock, 0), maxClock) / day) }

// index is the bookkeeping of a store.
type index struct {
	history
	objects [256][]object // by the first byte of the name, and sorted
	// fileSize is the size of the index file. It is 0 if the file must be rewritten before an object
	// is stored, because a half-written file could otherwise pass for one that it still lists.
	fileSize int64
}

func (x *index) find(name format.Name) (position int, found bool) {
	return slices.BinarySearchFunc(x.objects[name[0]], name, func(o object, n format.Name) int { return o.name.Compare(n) })
}

// lookUp returns the record of an object, or nil. It is valid until the index changes.
func (x *index) lookUp(name format.Name) *object {
	at, found := x.find(name)
	if !found {
		return nil
	}
	return &x.objects[name[0]][at]
}

func (x *index) has(name format.Name) bool {
	o := x.lookUp(name)
	return o != nil && !o.isAbsent
}

// add adds an object. One that was absent keeps its state and its days.
func (x *index) add(o object) {
	at, found := x.find(o.name)
	list := x.objects[o.name[0]]
	if found && list[at].isAbsent {
		list[at].isAbsent = o.isAbsent
		list[at].units = o.units
	}
	if !found {
		if len(list) == cap(list) {
			list = append(make([]object, 0, len(list)+len(list)/16+4), list...) // append wastes more
		}
		x.objects[o.name[0]] = slices.Insert(list, at, o)
	}
}

// markAbsent notes that the file of an object is gone.
func (x *index) markAbsent(name format.Name) {
	o := x.lookUp(name)
	if o == nil {
		return
	}
	o.isAbsent = true
	x.fileSize = 0
	if o.isUnfinished() {
		x.forget(name[0], func(other object) bool { return other.name == name })
	}
}

// forget removes the objects of a prefix for which isGone returns true.
func (x *index) forget(prefix byte, isGone func(object) bool) {
	before := len(x.objects[prefix])
	if x.objects[prefix] = slices.DeleteFunc(x.objects[prefix], isGone); len(x.objects[prefix]) < before {
		x.fileSize = 0
	}
}

// all yields the objects that are present.
func (x *index) all() iter.Seq[*object] {
	return func(yield func(*object) bool) {
		for o := range x.records() {
			if !o.isAbsent && !yield(o) {
				return
			}
		}
	}
}

// records yields the absent objects too.
func (x *index) records() iter.Seq[*object] {
	return func(yield func(*object) bool) {
		for _, list := range x.objects {
			for i := range list {
				if !yield(&list[i]) {
					return
				}
			}
		}
	}
}

// readIndex parses an index file. It returns nil if more than the appended batches is damaged.
func readIndex(f io.ReaderAt, size int64) *index {
	x := &index{}
	content, offset := readFrame(f, 0)
	if json.Unmarshal(content, &x.history) != nil || x.Clock < 0 || x.Clock > maxClock {
		return nil
	}
	maps.DeleteFunc(x.Aside, func(file string, _ asideFile) bool {
		_, slot, ok := parseObjectFile(file)
		return !ok || slot == 0
	})
	for frame := 0; frame < len(x.objects) || offset < size; frame++ {
		if content, offset = readFrame(f, offset); offset == 0 || len(content)%recordSize != 0 {
			if frame < len(x.objects) {
				return nil
			}
			return x
		}
		if frame < len(x.objects) {
			x.objects[frame] = slices.Grow(x.objects[frame], len(content)/recordSize)
		}
		for b := range slices.Chunk(content, recordSize) {
			field := func(at int) uint16 { return binary.BigEndian.Uint16(b[at:]) }
			x.add(object{
				name:        format.Name(b),
				units:       field(16),
				firstDay:    field(18),
				lastDay:     field(20),
				state:       objectState(b[23]),
				isAbsent:    b[22]&absentFlag != 0,
				isLate:      b[22]&lateFlag != 0,
				returnMonth: b[22] >> returnMonthShift,
			})
		}
	}
	x.fileSize = offset
	return x
}

// readFrame returns the content of a frame and the offset of the next, which is 0 after an error.
func readFrame(f io.ReaderAt, offset int64) (content []byte, next int64) {
	var length [4]byte
	_, err := f.ReadAt(length[:], offset)
	n := binary.BigEndian.Uint32(length[:])
	if err != nil || n > maxFrameSize {
		return nil, 0
	}
	b := make([]byte, n+crc32.Size)
	read, _ := f.ReadAt(b, offset+4)
	content, ok := cutChecksum(strconv.FormatInt(offset, 10), b)
	if !ok || read < len(b) {
		return nil, 0
	}
	return content, offset + 4 + int64(len(b))
}

func appendFrame(b []byte, offset int64, content []byte) []byte {
	b = append(binary.BigEndian.AppendUint32(b, uint32(len(content))), content...)
	return append(b, checksum(strconv.FormatInt(offset, 10), content)...)
}

func appendRecords(b []byte, objects []object) []byte {
	for _, o := range objects {
		b = append(b, o.name[:]...)
		flags := uint16(o.flags())<<8 | uint16(o.state)
		for _, field := range [...]uint16{o.units, o.firstDay, o.lastDay, flags} {
			b = binary.BigEndian.AppendUint16(b, field)
		}
	}
	return b
}

// writeTo writes a whole index file, and returns its size.
func (x *index) writeTo(f io.WriterAt) (size int64, err error) {
	content, err := json.Marshal(x.history)
	buffer := appendFrame(nil, 0, content)
	for prefix := 0; prefix < len(x.objects) && err == nil; prefix++ {
		content = appendRecords(content[:0], x.objects[prefix])
		buffer = appendFrame(buffer, size+int64(len(buffer)), content)
		if len(buffer) >= 64<<10 || prefix == len(x.objects)-1 {
			_, err = f.WriteAt(buffer, size)
			size, buffer = size+int64(len(buffer)), buffer[:0]
		}
	}
	return size, err
}

// saveIndex rewrites the index file. All objects must be durable.
func (d *Dir) saveIndex() error {
	var size int64
	d.index.fileSize = 0
	err := d.replaceFile(path.Join(d.dir, indexFile), func(f vfs.File) (err error) {
		size, err = d.index.writeTo(f)
		return err
	})
	if err == nil {
		d.index.fileSize = size
	}
	return err
}

// appendToIndex adds durable objects to the index file, unless that awaits rewriting. It needs no
// sync, because a scan checks the objects that the file lacks. The caller holds d.mu.
func (d *Dir) appendToIndex(batch []object) {
	offset := d.index.fileSize
	if offset == 0 {
		return
	}
	d.index.fileSize = 0
	if f, err := d.fs.OpenFile(path.Join(d.dir, indexFile), os.O_RDWR); err == nil {
		n, err := f.WriteAt(appendFrame(nil, offset, appendRecords(nil, batch)), offset)
		if cmp.Or(err, f.Close()) == nil {
			d.index.fileSize = offset + int64(n)
		}
	}
}

package seed

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"
)

// Volume is the FAT partition of a card: one flat folder. Names come back as they
// are stored; a name in another case is another file here, whatever FAT thinks.
type Volume interface {
	// ListFiles lists the plain files.
	ListFiles() ([]string, error)
	// Open opens a file for reading and, where the card allows it, for writing.
	Open(name string) (File, error)
	// Remove removes a file; it is durable on return.
	Remove(name string) error
}

// File is one open file of a Folder. A write is durable after Sync; until then a
// power cut may keep any of its 512-byte sectors.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	Size() (int64, error)
	Truncate(size int64) error
	Sync() error
}

// Store is the place on the data side, one file that only the box reads.
type Store interface {
	// Load returns the content, fs.ErrNotExist when there is none yet.
	Load() ([]byte, error)
	// Save replaces the content, all or nothing, durable on return.
	Save(content []byte) error
}

// ImportResult is what an import came to.
type ImportResult struct {
	Seed     Seed     // all that is known now: what was stored, and over it what the card says
	NewFiles []string // files that were taken over by this import
	Problems []Problem
}

// Load returns the stored seed; of a box that never had one, an empty seed. With an
// error, as much as could be read.
func Load(data Store) (Seed, error) {
	r, _, err := loadRecord(data)
	return r.Seed, err
}

// Save stores a seed. The appliance clears so what it has used up, such as the
// ticket; one caller at a time, and not during Import.
func Save(data Store, s Seed) error {
	r, _, _ := loadRecord(data) // what cannot be read is replaced
	r.Seed = s
	return data.Save(encodeRecord(r))
}

// ImportWifiFromUSB takes over the Wi-Fi networks of a redhen-wifi.txt on a USB stick. The
// stick is never written to, and nothing else on it is read.
func ImportWifiFromUSB(stick Volume, data Store) (ImportResult, error) {
	im := &importer{card: stick, dataStore: data}
	im.loadStored()
	im.scanCard(func(s fileFormat) bool { return s.name == wifiFile })
	err := im.saveRecord(nil)
	return im.result, err
}

// Import takes over what a card says, once: it reads every known file, merges them
// (see sources for the order) over what is stored, and stores the result. The files stay,
// so that a wrong letter can be corrected on the card, until Wipe or Age takes their
// secrets away; a file that was changed is read again. A request is removed at once.
//
// A power cut at any moment leaves either the files as they were or the stored seed,
// and the next Import finishes.
//
// The result is usable even with an error; the error means that nothing could be
// stored, and then nothing was removed.
func Import(card Volume, data Store) (ImportResult, error) {
	im := &importer{card: card, dataStore: data}
	im.loadStored()
	if !im.scanCard(func(fileFormat) bool { return true }) {
		return im.result, nil
	}
	im.reportUnknownFiles()
	im.readCmdlineCountry()
	if len(im.result.NewFiles) > 0 {
		im.stored.daysSinceImport = 0
	}
	if err := im.saveRecord(im.unwipedChecksums()); err != nil {
		return im.result, err
	}
	im.wipeFiles(func(f *cardFile) bool { return f.isRequest || f.state == fileWipeInterrupted })
	im.restoreCmdlineNewline()
	return im.result, nil
}

// WipeSecrets takes the secrets from the files that were taken over: they are overwritten, and
// what stays is a file that says what was taken over. What flash memory keeps of overwritten
// sectors internally is beyond anyone's reach from here. Without all, a file that was not
// understood whole stays as it is, for the person to correct.
func WipeSecrets(card Volume, data Store, all bool) []Problem {
	im := &importer{card: card, dataStore: data}
	im.loadStored()
	if !im.scanCard(func(fileFormat) bool { return true }) {
		return im.result.Problems
	}
	im.result.Seed, im.result.Problems = im.stored.Seed, nil
	im.files = slices.DeleteFunc(im.files, func(f *cardFile) bool { return f.state == fileNew }) // waits for the next start
	im.wipeFiles(func(f *cardFile) bool { return all || !f.skipWipe })
	return im.result.Problems
}

// MaxDaysBeforeWipe is how many days a box runs before it wipes a card although it is in no circle.
const MaxDaysBeforeWipe = 30

// RecordUptimeDay tells that the box has run for another day.
func RecordUptimeDay(card Volume, data Store) []Problem {
	r, _, err := loadRecord(data)
	if err != nil || len(r.fileChecksums) == 0 {
		return nil
	}
	if r.daysSinceImport++; r.daysSinceImport >= MaxDaysBeforeWipe {
		return WipeSecrets(card, data, true)
	}
	data.Save(encodeRecord(r)) // else the day counts at another time
	return nil
}

type importer struct {
	card               Volume
	dataStore          Store
	fileNames          []string
	canonicalNames     map[string]string // by name: which of the known files it is
	stored             storedRecord
	storedBytes        []byte // of old
	files              []*cardFile
	unreadable         []string // files that could not be read this time
	newSettings        Seed     // of all new files together
	hasNewSettingsFile bool     // a redhen.toml is among them
	result             ImportResult
}

// cardFile is a file on the card that has something for us.
type cardFile struct {
	fileFormat
	name     string // as stored
	size     int64
	checksum string // SHA-256 of the content in hex
	state    fileState
	seed     Seed
	skipWipe bool // not understood whole, for the person to correct, or too short for a secret
	content  []byte
}

type fileState uint8

const (
	fileNew             fileState = iota // to be taken over
	fileImported                         // taken over before, but could not be wiped, or is kept
	fileWipeInterrupted                  // taken over, wiping was cut short
)

func loadRecord(data Store) (r storedRecord, raw []byte, err error) {
	raw, err = data.Load()
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil, nil
	}
	if err != nil {
		return r, nil, fmt.Errorf("read stored seed: %w", err)
	}
	p := &problemList{}
	var doc map[string]any
	if r = readRecord(raw, p); p.settingLost || findExcessiveNesting(raw) > 0 || toml.Unmarshal(raw, &doc) != nil {
		err = errors.New("stored seed is damaged")
	}
	return r, raw, err
}

func (im *importer) loadStored() {
	var err error
	if im.stored, im.storedBytes, err = loadRecord(im.dataStore); err != nil {
		im.addProblems(Problem{SettingLost: true, Code: CodeStoreCorrupt})
	}
	im.result.Seed = im.stored.Seed
}

func (im *importer) addProblems(p ...Problem) { im.result.Problems = append(im.result.Problems, p...) }

// scanCard reads the wanted files and merges what is new. It returns false when there is
// no telling what is on the card.
func (im *importer) scanCard(want func(fileFormat) bool) bool {
	var err error
	if im.fileNames, err = im.card.ListFiles(); err != nil {
		im.addProblems(Problem{SettingLost: true, Code: CodeListFailed})
		return false
	}
	im.canonicalNames = map[string]string{}
	for _, name := range im.fileNames {
		im.canonicalNames[name] = im.identifyFile(name)
	}
	for _, src := range knownFormats() {
		for _, name := range im.fileNames {
			if want(src) && im.canonicalNames[name] == src.name {
				im.processFile(src, name)
			}
		}
	}
	im.result.Seed = im.newSettings.MergeOver(im.stored.Seed)
	if im.hasNewSettingsFile { // the last word on whose the box is
		im.result.Seed.ClaimBlocked = im.newSettings.ClaimBlocked
	}
	return true
}

func (im *importer) processFile(src fileFormat, name string) {
	content, size, err := readCardFile(im.card, name)
	if err != nil {
		im.unreadable = append(im.unreadable, name)
		im.blockClaimIfSettings(src)
		im.addProblems(Problem{File: name, SettingLost: true, Code: CodeReadFailed})
		return
	}
	f := &cardFile{fileFormat: src, name: name, size: size, content: content, checksum: sha256Hex(content)}
	switch {
	case hasWipeMarker(content):
		f.state = fileWipeInterrupted
	case isWiped(content) || size == 0 && !src.isRequest:
		return
	case im.stored.fileChecksums[name] == f.checksum:
		f.state = fileImported
	}
	im.files = append(im.files, f)
	if f.state == fileWipeInterrupted {
		return
	}
	p := &problemList{file: name}
	text, ok := normalizeText(content, p)
	if ok {
		f.seed = src.read(text, p)
	}
	im.addProblems(p.list...)
	f.skipWipe = (p.settingLost || size < int64(len(wipeMarker))) && !src.isRequest
	if f.state == fileNew {
		im.hasNewSettingsFile = im.hasNewSettingsFile || src.name == settingsFile
		im.newSettings = f.seed.MergeOver(im.newSettings)
		if !ok {
			im.blockClaimIfSettings(src)
		}
		if !f.seed.IsZero() {
			im.result.NewFiles = append(im.result.NewFiles, name)
		}
	}
}

// blockClaimIfSettings keeps a box from being claimed whose settings nobody can read: it may be a gift.
func (im *importer) blockClaimIfSettings(src fileFormat) {
	if src.name == settingsFile {
		im.newSettings.ClaimBlocked = im.stored.ClaimHash == ""
	}
}

// readCardFile returns the content, of a larger file only so much that plain refuses it.
func readCardFile(card Volume, name string) (b []byte, size int64, err error) {
	f, err := card.Open(name)
	if err != nil {
		return nil, 0, err
	}
	defer f.Close()
	if size, err = f.Size(); err != nil {
		return nil, 0, err
	}
	b = make([]byte, min(size, MaxFileSize+1))
	n, err := f.ReadAt(b, 0)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return b[:n], size, err
}

func sha256Hex(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// reportUnknownFiles tells of files that look as if they were meant for us.
func (im *importer) reportUnknownFiles() {
	for _, name := range im.fileNames {
		lower := strings.ToLower(name)
		looksKnown := strings.HasPrefix(lower, "redhen") || strings.HasPrefix(lower, "network-config") || strings.HasPrefix(lower, "user-data")
		if looksKnown && im.canonicalNames[name] == "" {
			im.addProblems(Problem{File: name, Code: CodeUnknownFile})
		}
	}
}

// unwipedChecksums returns what the store has to remember while files are being wiped.
func (im *importer) unwipedChecksums() map[string]string {
	checksums := map[string]string{}
	for _, f := range im.files {
		if f.state != fileWipeInterrupted {
			checksums[f.name] = f.checksum
		}
	}
	for _, name := range im.unreadable {
		if sum, ok := im.stored.fileChecksums[name]; ok {
			checksums[name] = sum
		}
	}
	return checksums
}

// saveRecord writes the record if it differs from the stored one.
func (im *importer) saveRecord(checksums map[string]string) error {
	if checksums == nil {
		checksums = im.stored.fileChecksums
	}
	if im.storedBytes == nil && im.result.Seed.IsZero() && len(checksums) == 0 {
		return nil
	}
	if im.storedBytes != nil && im.result.Seed.Equal(im.stored.Seed) && maps.Equal(checksums, im.stored.fileChecksums) && len(im.result.NewFiles) == 0 {
		return nil
	}
	next := storedRecord{Seed: im.result.Seed, fileChecksums: checksums, daysSinceImport: im.stored.daysSinceImport}
	b := encodeRecord(next)
	if err := im.dataStore.Save(b); err != nil {
		return fmt.Errorf("store seed: %w", err)
	}
	im.stored, im.storedBytes = next, b
	return nil
}

// wipeFiles removes the secrets from what was taken over, and then forgets the files: the
// same file put there again is read again.
func (im *importer) wipeFiles(shouldWipe func(*cardFile) bool) {
	checksums := im.unwipedChecksums()
	for _, f := range im.files {
		if !shouldWipe(f) {
			continue
		}
		if err := f.wipeSecrets(im.card); err != nil {
			im.addProblems(Problem{File: f.name, Code: CodeWipeFailed})
			continue
		}
		delete(checksums, f.name)
	}
	if err := im.saveRecord(checksums); err != nil {
		im.addProblems(Problem{Code: CodeStoreWriteFailed})
	}
}

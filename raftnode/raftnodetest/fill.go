package raftnodetest

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"time"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/kv"
	"redhen/raftnode/storage/manifest"
)

const (
	filesPerFolder      = 1000    // number of generated files in each folder
	filesPerTransaction = 250_000 // number of files generated in one state transaction
)

// AddGeneratedFilesToState adds the given number of files directly to the state file of a space, bypassing
// raft. The box must be stopped, and no other box may have a replica of the space, because no raft
// log contains these files.
//
// [GeneratedFileName] gives the names of the files. Each file refers to the chunks of a file that
// the space already has. If the space has no file that is stored as chunks, each generated file
// contains its own name. The state file and its backup copy are left compacted, as after a
// snapshot.
func AddGeneratedFilesToState(statePath string, files int) error {
	_, err := AddNamedFilesToState(statePath, files, GeneratedFileName)
	return err
}

// AddNamedFilesToState is like [AddGeneratedFilesToState] with the names that nameOf returns. The
// files of a folder must be consecutive. It returns the version of each file.
func AddNamedFilesToState(statePath string, files int, nameOf func(n int) (folder, name string)) ([]catalog.WriteID, error) {
	return AddFilesToState(statePath, files, func(n int) GeneratedFile {
		folder, name := nameOf(n)
		return GeneratedFile{Folder: folder, Name: name}
	})
}

// GeneratedFile describes a file for [AddFilesToState].
type GeneratedFile struct {
	// Folder is a path without a leading slash. Missing folders are created.
	Folder, Name string
	// Content must be small enough to be stored inline. If it is nil, the file gets its content as
	// [AddGeneratedFilesToState] describes.
	Content []byte
	// AddedAt is the time of the write and the modification time. Zero means now.
	AddedAt time.Time
}

// AddFilesToState is like [AddNamedFilesToState] with the files that fileOf returns.
func AddFilesToState(statePath string, files int, fileOf func(n int) GeneratedFile) ([]catalog.WriteID, error) {
	f := &fileGenerator{nowMillis: time.Now().UnixMilli(), fileOf: fileOf}
	err := f.fillState(statePath, files, f.createFiles)
	return f.versions, err
}

// AddGeneratedObjectsToState is like [AddGeneratedFilesToState], but adds empty S3 objects, of which
// the nth has the key keyOf(n). The caller may copy the result to other replicas that were stopped
// at the same log index.
func AddGeneratedObjectsToState(statePath string, objects int, keyOf func(n int) string) error {
	const emptyMD5 = "d41d8cd98f00b204e9800998ecf8427e"
	f := &fileGenerator{nowMillis: time.Now().UnixMilli()}
	return f.fillState(statePath, objects, func(tx kv.Writer, index uint64, upTo int) (err error) {
		for ; f.fileCount < upTo && err == nil; f.fileCount++ {
			put := &catalog.ObjectOp{PutName: catalog.ObjectPrefix + keyOf(f.fileCount), ETag: emptyMD5}
			_, err = f.applyOp(tx, index, catalog.Op{Kind: catalog.Objects, Objects: put, Content: &manifest.Content{}})
		}
		return err
	})
}

// fillState calls create in successive transactions until it has generated the given number of
// entries, and then compacts the state file.
func (f *fileGenerator) fillState(statePath string, files int, create func(tx kv.Writer, index uint64, upTo int) error) error {
	if _, err := os.Stat(statePath); err != nil {
		return err
	}
	s, err := kv.Open(statePath)
	if err != nil {
		return err
	}
	index, term := s.AppliedPosition()
	err = s.View(f.collectReusableContents)
	for err == nil && f.fileCount < files {
		err = s.ApplyRepair(index, term, func(tx kv.Writer) error { return create(tx, index, min(files, f.fileCount+filesPerTransaction)) })
	}
	for _, to := range []string{statePath + statedir.SuffixStateBackup, statePath + statedir.SuffixNew} {
		if err == nil {
			_, err = s.WriteSnapshot(to)
		}
	}
	if err = errors.Join(err, s.Close()); err != nil {
		return fmt.Errorf("fill %s: %w", statePath, err)
	}
	return os.Rename(statePath+statedir.SuffixNew, statePath)
}

// GeneratedFileName returns the folder and the name of the nth file that [AddGeneratedFilesToState] creates,
// counting from 0. All names are distinct.
func GeneratedFileName(n int) (folder, name string) {
	words := [...]string{
		"Urlaub", "Rechnung", "holiday", "Straße", "birthday", "Zeugnis", "garden", "Küche", "invoice", "Hochzeit", "letter",
		"Oma", "taxes", "Fahrrad", "recipe", "Übung", "concert", "Vertrag", "beach", "Größe", "minutes", "café", "Θάλασσα", "дача",
	}
	r := rand.New(rand.NewPCG(1, uint64(n)))
	word := func() string { return words[r.IntN(len(words))] }
	folder = fmt.Sprintf("folder %04d", n/filesPerFolder)
	switch r.IntN(4) {
	case 0:
		return folder, fmt.Sprintf("IMG_%07d.jpg", n)
	case 1:
		return folder, fmt.Sprintf("%d-%02d-%02d %s %d.pdf", 1995+r.IntN(30), 1+r.IntN(12), 1+r.IntN(28), word(), n)
	case 2:
		return folder, fmt.Sprintf("%s %s (%d).docx", word(), word(), n)
	}
	return folder, fmt.Sprintf("%s_%08x_%d.txt", word(), r.Uint32(), n)
}

// fileGenerator generates the files for [AddGeneratedFilesToState].
type fileGenerator struct {
	nowMillis        int64
	reusableContents []manifest.Content
	fileCount        int
	writeSeq         uint64
	currentDir       catalog.NodeID
	currentDirName   string
	fileOf           func(n int) GeneratedFile
	versions         []catalog.WriteID
}

// collectReusableContents collects the content of every file in the catalog that is stored as chunks, so
// that the generated files can refer to chunks that exist.
func (f *fileGenerator) collectReusableContents(r kv.Reader) error {
	for c := range (catalog.View{Reader: r}).RetainedContents() {
		if len(c.Chunks) > 0 {
			f.reusableContents = append(f.reusableContents, c)
		}
	}
	return nil
}

// createFiles creates files until their total number reaches upTo.
func (f *fileGenerator) createFiles(tx kv.Writer, index uint64, upTo int) (err error) {
	for ; f.fileCount < upTo && err == nil; f.fileCount++ {
		file := f.fileOf(f.fileCount)
		if err := f.enterFolder(tx, index, file.Folder); err != nil {
			return err
		}
		op := catalog.Op{Kind: catalog.Put, Dir: f.currentDir, Name: file.Name, Content: f.contentOf(file)}
		if !file.AddedAt.IsZero() {
			op.ModTime = file.AddedAt.UnixMilli()
		}
		_, err = f.applyOp(tx, index, op)
	}
	return err
}

// enterFolder makes a folder the current one, and creates it if necessary.
func (f *fileGenerator) enterFolder(tx kv.Writer, index uint64, folder string) (err error) {
	if folder == f.currentDirName {
		return nil
	}
	f.currentDirName = folder
	f.currentDir = catalog.NodeID{}
	for name := range strings.SplitSeq(folder, "/") {
		f.currentDir, err = f.applyOp(tx, index, catalog.Op{Kind: catalog.Mkdir, Dir: f.currentDir, Name: name})
		if err != nil {
			return err
		}
	}
	return nil
}

func (f *fileGenerator) contentOf(file GeneratedFile) *manifest.Content {
	if file.Content != nil {
		return &manifest.Content{Size: int64(len(file.Content)), Inline: file.Content}
	}
	if len(f.reusableContents) > 0 {
		content := f.reusableContents[f.fileCount%len(f.reusableContents)]
		return &content
	}
	return &manifest.Content{Size: int64(len(file.Name)), Inline: []byte(file.Name)}
}

func (f *fileGenerator) applyOp(tx kv.Writer, index uint64, op catalog.Op) (catalog.NodeID, error) {
	const box = ident.BoxID("12D3KooWQYhTNQdmr3ArTeUHRYzFg94BKyTkoWBDWez9kSCVe2Xo")
	f.writeSeq++
	op.ModTime = cmp.Or(op.ModTime, f.nowMillis)
	w := catalog.Write{ID: catalog.WriteID{Box: box, Incarnation: 1 << 63, Seq: f.writeSeq}, DedupFloor: f.writeSeq, Time: op.ModTime, Op: op}
	out, err := catalog.Apply(tx, index, w.ForLevel(2), nil)
	if err == nil && out.Status.IsRejected() {
		err = fmt.Errorf("%q: %v", op.Name, out.Status)
	}
	if op.Kind == catalog.Put {
		f.versions = append(f.versions, out.VersionID)
	}
	return out.Node, err
}

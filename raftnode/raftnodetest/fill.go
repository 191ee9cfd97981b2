package raftnodetest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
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
	f := &fileGenerator{nowMillis: time.Now().UnixMilli(), nameOf: nameOf}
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
	nameOf           func(n int) (folder, name string)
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
		folder, name := f.nameOf(f.fileCount)
		if folder != f.currentDirName {
			f.currentDirName = folder
			if f.currentDir, err = f.applyOp(tx, index, catalog.Op{Kind: catalog.Mkdir, Name: folder}); err != nil {
				return err
			}
		}
		content := manifest.Content{Size: int64(len(name)), Inline: []byte(name)}
		if len(f.reusableContents) > 0 {
			content = f.reusableContents[f.fileCount%len(f.reusableContents)]
		}
		_, err = f.applyOp(tx, index, catalog.Op{Kind: catalog.Put, Dir: f.currentDir, Name: name, Content: &content})
	}
	return err
}

func (f *fileGenerator) applyOp(tx kv.Writer, index uint64, op catalog.Op) (catalog.NodeID, error) {
	const box = ident.BoxID("12D3KooWQYhTNQdmr3ArTeUHRYzFg94BKyTkoWBDWez9kSCVe2Xo")
	f.writeSeq++
	op.ModTime = f.nowMillis
	w := catalog.Write{ID: catalog.WriteID{Box: box, Incarnation: 1 << 63, Seq: f.writeSeq}, DedupFloor: f.writeSeq, Time: f.nowMillis, Op: op}
	out, err := catalog.Apply(tx, index, w.ForLevel(2), nil)
	if err == nil && out.Status.IsRejected() {
		err = fmt.Errorf("%q: %v", op.Name, out.Status)
	}
	if op.Kind == catalog.Put {
		f.versions = append(f.versions, out.VersionID)
	}
	return out.Node, err
}

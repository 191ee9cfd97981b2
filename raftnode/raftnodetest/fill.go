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
	fillFolder = 1000    // files in a folder
	fillBatch  = 250_000 // files in a transaction
)

// Fill puts many files into the state of a space, whose box is off and stands alone: no log has them. They
// are named by FilledName, and share the contents with chunks that the space has; without one, each
// holds its own name. The state and its second copy are left compact, as after a snapshot.
func Fill(state string, files int) error {
	if _, err := os.Stat(state); err != nil {
		return err
	}
	s, err := kv.Open(state)
	if err != nil {
		return err
	}
	f := &filler{now: time.Now().UnixMilli()}
	index, term := s.Applied()
	err = s.View(f.findContents)
	for err == nil && f.files < files {
		err = s.Amend(index, term, func(tx kv.Writer) error { return f.put(tx, index, min(files, f.files+fillBatch)) })
	}
	for _, to := range []string{state + statedir.DotSecond, state + statedir.DotNew} {
		if err == nil {
			_, err = s.Copy(to)
		}
	}
	if err = errors.Join(err, s.Close()); err != nil {
		return fmt.Errorf("fill %s: %w", state, err)
	}
	return os.Rename(state+statedir.DotNew, state)
}

// FilledName returns the folder and the name of the nth file of Fill, from 0. No two have the same name.
func FilledName(n int) (folder, name string) {
	words := [...]string{
		"Urlaub", "Rechnung", "holiday", "Straße", "birthday", "Zeugnis", "garden", "Küche", "invoice", "Hochzeit", "letter",
		"Oma", "taxes", "Fahrrad", "recipe", "Übung", "concert", "Vertrag", "beach", "Größe", "minutes", "café", "Θάλασσα", "дача",
	}
	r := rand.New(rand.NewPCG(1, uint64(n)))
	word := func() string { return words[r.IntN(len(words))] }
	folder = fmt.Sprintf("folder %04d", n/fillFolder)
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

type filler struct {
	now      int64
	contents []manifest.Content
	files    int
	seq      uint64
	dir      catalog.NodeID
}

func (f *filler) findContents(r kv.Reader) error {
	for c := range (catalog.View{Reader: r}).Contents() {
		if len(c.Chunks) > 0 {
			f.contents = append(f.contents, c)
		}
	}
	return nil
}

// put makes files until there are so many.
func (f *filler) put(tx kv.Writer, index uint64, upTo int) (err error) {
	for ; f.files < upTo && err == nil; f.files++ {
		folder, name := FilledName(f.files)
		if f.files%fillFolder == 0 {
			if f.dir, err = f.apply(tx, index, catalog.Op{Kind: catalog.Mkdir, Name: folder}); err != nil {
				return err
			}
		}
		content := manifest.Content{Size: int64(len(name)), Inline: []byte(name)}
		if len(f.contents) > 0 {
			content = f.contents[f.files%len(f.contents)]
		}
		_, err = f.apply(tx, index, catalog.Op{Kind: catalog.Put, Dir: f.dir, Name: name, Content: &content})
	}
	return err
}

func (f *filler) apply(tx kv.Writer, index uint64, op catalog.Op) (catalog.NodeID, error) {
	const box = ident.BoxID("12D3KooWQYhTNQdmr3ArTeUHRYzFg94BKyTkoWBDWez9kSCVe2Xo")
	f.seq++
	op.ModTime = f.now
	w := catalog.Write{ID: catalog.WriteID{Box: box, Inc: 1 << 63, Seq: f.seq}, Floor: f.seq, Time: f.now, Op: op}
	out, err := catalog.Apply(tx, index, w.For(catalog.Level), nil)
	if err == nil && out.Status.Refused() {
		err = fmt.Errorf("%q: %v", op.Name, out.Status)
	}
	return out.Node, err
}

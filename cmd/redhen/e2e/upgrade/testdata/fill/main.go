// Fill puts many small files into the state of a space, whose box is off: fill FILE COUNT. It is
// built in the tree of the first release, so that the state is of that one's making.
package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"redhen/raftnode/catalog"
	"redhen/raftnode/kv"
	"redhen/raftnode/manifest"
)

// steps is in how many entries the files come: the state must have applied more, for it keeps its index.
const steps = 20

func main() {
	count, err := strconv.Atoi(os.Args[2])
	if err == nil {
		err = fill(os.Args[1], count)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func fill(path string, count int) error {
	old, err := kv.Open(path)
	full, err2 := kv.Open(path + ".full")
	if err = errors.Join(err, err2); err != nil {
		return err
	}
	index, term := old.Applied()
	err = old.View(func(r kv.Reader) error {
		return full.Apply(index-steps, term, func(tx kv.Writer) error {
			for k, v := range r.Scan(nil, nil) {
				tx.Put(k, v)
			}
			return nil
		})
	})
	var f filler
	for left := uint64(steps); left > 0 && err == nil; left-- {
		err = errors.Join(full.Apply(index-left+1, term, func(tx kv.Writer) error { return f.put(tx, count/steps) }), full.Flush())
	}
	return errors.Join(err, old.Close(), full.Close(), os.Rename(path+".full", path))
}

type filler struct {
	files int
	seq   uint64
	dir   catalog.NodeID
}

// put makes files, a thousand in each folder. Every tenth has another key at level 2.
func (f *filler) put(tx kv.Writer, count int) error {
	for range count {
		name := fmt.Sprintf("IMG_%07d.jpg", f.files)
		if f.files%10 == 0 {
			name = fmt.Sprintf("Straße %d.jpg", f.files)
		}
		if f.files%1000 == 0 {
			out, err := f.apply(tx, catalog.Op{Kind: catalog.Mkdir, Name: strconv.Itoa(f.files / 1000)})
			if f.dir = out.Node; err != nil {
				return err
			}
		}
		f.files++
		content := manifest.Content{Size: int64(len(name)), Inline: []byte(name)}
		if _, err := f.apply(tx, catalog.Op{Kind: catalog.Put, Dir: f.dir, Name: name, Content: &content}); err != nil {
			return err
		}
	}
	return nil
}

func (f *filler) apply(tx kv.Writer, op catalog.Op) (catalog.Outcome, error) {
	f.seq++
	op.ModTime = time.Now().UnixMilli()
	id := catalog.WriteID{Box: "12D3KooWQYhTNQdmr3ArTeUHRYzFg94BKyTkoWBDWez9kSCVe2Xo", Inc: 1 << 63, Seq: f.seq}
	return catalog.Apply(tx, 1, catalog.Write{ID: id, Floor: f.seq, Time: op.ModTime, Op: op}, nil)
}

// Package thumbsync is how boxes ask each other for the facts and pictures of photos, so that
// each is made once. A box of an older release does not offer it, and is passed over.
package thumbsync

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"redhen/appliance/feature/photos/thumbstore"
	"redhen/provision/ident"
	"redhen/raftnode/network/transport"
)

const service = "redhen/prints/1"

// Limits of a call.
const (
	MaxKeys = 4096
	MaxJPEG = 4 << 20
	maxPath = 1<<16 - 1

	patience = 3 * time.Minute // for all of a call: a picture may wait for its turn, and take a minute
)

// Net reaches the other boxes of the circle.
type Net interface {
	Dial(ctx context.Context, to ident.BoxID, service string) (transport.Stream, error)
	Handle(service string, fn func(ctx context.Context, from ident.BoxID, s transport.Stream))
}

// Want is what a call is for. One that a box does not know gets no items.
type Want uint8

// The wants. Those from Make on are about the one version that has Call.Path.
const (
	Facts   Want = iota + 1 // the entries that the box has
	Prints                  // the same with their prints
	Make                    // a print, made when the box has time
	MakeNow                 // a print for which somebody waits
	Screen                  // a picture for a whole screen
	Keep                    // nothing: Call.JPEG is a print that a browser drew
)

// Call is a question about one space.
type Call struct {
	Want  Want
	Space ident.ShardID
	Keys  []thumbstore.Key
	Path  string
	JPEG  []byte
}

// Item is the answer for one version. There is none for those of which the box has nothing.
type Item struct {
	Key   thumbstore.Key
	Entry thumbstore.Entry
	JPEG  []byte // nil: none
}

var (
	be         = binary.BigEndian
	errGarbled = errors.New("garbled")
)

// Ask calls a box, and hands its items to each as they come.
func Ask(ctx context.Context, net Net, box ident.BoxID, c Call, each func(Item)) error {
	if len(c.Keys) > MaxKeys || len(c.Path) > maxPath {
		return errors.New("ask for prints: too much")
	}
	s, err := net.Dial(ctx, box, service)
	if err != nil {
		return fmt.Errorf("ask for prints: %w", err)
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	s.SetDeadline(time.Now().Add(patience))
	_, err = s.Write(c.append(nil))
	for r, n := bufio.NewReader(s), 0; err == nil && n < len(c.Keys)+1; n++ {
		var item Item
		if item, err = readItem(r); err == nil {
			each(item)
		}
	}
	if err != io.EOF {
		return fmt.Errorf("ask for prints: %w", errors.Join(err, errGarbled))
	}
	return nil
}

// Serve answers the calls of other boxes. send fails when the caller has gone.
func Serve(net Net, answer func(ctx context.Context, c Call, send func(Item) error)) {
	net.Handle(service, func(ctx context.Context, _ ident.BoxID, s transport.Stream) {
		ctx, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		s.SetDeadline(time.Now().Add(patience))
		c, err := readCall(bufio.NewReader(s))
		if err != nil {
			s.Reset()
			return
		}
		w := bufio.NewWriter(s)
		answer(ctx, c, func(item Item) error {
			_, err := w.Write(appendJPEG(thumbstore.Append(nil, item.Key, item.Entry), item.JPEG))
			return err
		})
		w.Flush() // who has gone needs no answer
	})
}

func (c Call) append(b []byte) []byte {
	b = be.AppendUint64(append(b, byte(c.Want)), uint64(c.Space))
	b = be.AppendUint16(be.AppendUint16(b, uint16(len(c.Keys))), uint16(len(c.Path)))
	for _, key := range c.Keys {
		b = be.AppendUint64(b, uint64(key))
	}
	return appendJPEG(append(b, c.Path...), c.JPEG)
}

func readCall(r io.Reader) (c Call, err error) {
	var head [13]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return Call{}, err
	}
	keys := int(be.Uint16(head[9:]))
	if keys > MaxKeys {
		return Call{}, errGarbled
	}
	rest := make([]byte, 8*keys+int(be.Uint16(head[11:])))
	if _, err := io.ReadFull(r, rest); err != nil {
		return Call{}, err
	}
	c = Call{Want: Want(head[0]), Space: ident.ShardID(be.Uint64(head[1:])), Path: string(rest[8*keys:])}
	for i := range keys {
		c.Keys = append(c.Keys, thumbstore.Key(be.Uint64(rest[8*i:])))
	}
	c.JPEG, err = readJPEG(r)
	return c, err
}

// readItem returns io.EOF behind the last one.
func readItem(r io.Reader) (item Item, err error) {
	var record [thumbstore.RecordSize]byte
	if _, err := io.ReadFull(r, record[:]); err != nil {
		return Item{}, err
	}
	var ok bool
	if item.Key, item.Entry, ok = thumbstore.Parse(record[:]); !ok {
		return Item{}, errGarbled
	}
	item.JPEG, err = readJPEG(r)
	return item, err
}

func appendJPEG(b, jpeg []byte) []byte { return append(be.AppendUint32(b, uint32(len(jpeg))), jpeg...) }

func readJPEG(r io.Reader) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, errors.Join(err, errGarbled)
	}
	n := be.Uint32(size[:])
	if n == 0 {
		return nil, nil
	} else if n < 2 || n > MaxJPEG {
		return nil, errGarbled
	}
	jpeg := make([]byte, n)
	if _, err := io.ReadFull(r, jpeg); err != nil || jpeg[0] != 0xff || jpeg[1] != 0xd8 {
		return nil, errors.Join(err, errGarbled)
	}
	return jpeg, nil
}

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

const serviceName = "redhen/prints/1"

// Limits of a call.
const (
	MaxKeysPerRequest = 4096
	MaxJPEGBytes      = 4 << 20
	maxPathBytes      = 1<<16 - 1

	requestTimeout = 3 * time.Minute // for all of a call: a picture may wait for its turn, and take a minute
)

// Network reaches the other boxes of the circle.
type Network interface {
	Dial(ctx context.Context, to ident.BoxID, serviceName string) (transport.Stream, error)
	Handle(serviceName string, fn func(ctx context.Context, from ident.BoxID, s transport.Stream))
}

// Operation is what a call is for. One that a box does not know gets no items.
type Operation uint8

// The wants. Those from Make on are about the one version that has Request.Path.
const (
	OpGetMetadata        Operation = iota + 1 // the entries that the box has
	OpGetThumbnails                           // the same with their prints
	OpGenerate                                // a print, made when the box has time
	OpGenerateUrgently                        // a print for which somebody waits
	OpGenerateFullScreen                      // a picture for a whole screen
	OpStoreThumbnail                          // nothing: Request.JPEG is a print that a browser drew
)

// Request is a question about one space.
type Request struct {
	Op    Operation
	Space ident.ShardID
	Keys  []thumbstore.Key
	Path  string
	JPEG  []byte
}

// ResponseItem is the answer for one version. There is none for those of which the box has nothing.
type ResponseItem struct {
	Key   thumbstore.Key
	Entry thumbstore.Entry
	JPEG  []byte // nil: none
}

var (
	bigEndian    = binary.BigEndian
	errMalformed = errors.New("garbled")
)

// SendRequest calls a box, and hands its items to each as they come.
func SendRequest(ctx context.Context, net Network, box ident.BoxID, c Request, onItem func(ResponseItem)) error {
	if len(c.Keys) > MaxKeysPerRequest || len(c.Path) > maxPathBytes {
		return errors.New("ask for prints: too much")
	}
	s, err := net.Dial(ctx, box, serviceName)
	if err != nil {
		return fmt.Errorf("ask for prints: %w", err)
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	s.SetDeadline(time.Now().Add(requestTimeout))
	_, err = s.Write(c.appendTo(nil))
	for r, n := bufio.NewReader(s), 0; err == nil && n < len(c.Keys)+1; n++ {
		var item ResponseItem
		if item, err = readItem(r); err == nil {
			onItem(item)
		}
	}
	if err != io.EOF {
		return fmt.Errorf("ask for prints: %w", errors.Join(err, errMalformed))
	}
	return nil
}

// Serve answers the calls of other boxes. send fails when the caller has gone.
func Serve(net Network, handle func(ctx context.Context, c Request, send func(ResponseItem) error)) {
	net.Handle(serviceName, func(ctx context.Context, _ ident.BoxID, s transport.Stream) {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		s.SetDeadline(time.Now().Add(requestTimeout))
		c, err := readRequest(bufio.NewReader(s))
		if err != nil {
			s.Reset()
			return
		}
		w := bufio.NewWriter(s)
		handle(ctx, c, func(item ResponseItem) error {
			_, err := w.Write(appendJPEG(thumbstore.AppendEntry(nil, item.Key, item.Entry), item.JPEG))
			return err
		})
		w.Flush() // who has gone needs no answer
	})
}

func (c Request) appendTo(b []byte) []byte {
	b = bigEndian.AppendUint64(append(b, byte(c.Op)), uint64(c.Space))
	b = bigEndian.AppendUint16(bigEndian.AppendUint16(b, uint16(len(c.Keys))), uint16(len(c.Path)))
	for _, key := range c.Keys {
		b = bigEndian.AppendUint64(b, uint64(key))
	}
	return appendJPEG(append(b, c.Path...), c.JPEG)
}

func readRequest(r io.Reader) (c Request, err error) {
	var head [13]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return Request{}, err
	}
	keys := int(bigEndian.Uint16(head[9:]))
	if keys > MaxKeysPerRequest {
		return Request{}, errMalformed
	}
	rest := make([]byte, 8*keys+int(bigEndian.Uint16(head[11:])))
	if _, err := io.ReadFull(r, rest); err != nil {
		return Request{}, err
	}
	c = Request{Op: Operation(head[0]), Space: ident.ShardID(bigEndian.Uint64(head[1:])), Path: string(rest[8*keys:])}
	for i := range keys {
		c.Keys = append(c.Keys, thumbstore.Key(bigEndian.Uint64(rest[8*i:])))
	}
	c.JPEG, err = readJPEG(r)
	return c, err
}

// readItem returns io.EOF behind the last one.
func readItem(r io.Reader) (item ResponseItem, err error) {
	var record [thumbstore.RecordSize]byte
	if _, err := io.ReadFull(r, record[:]); err != nil {
		return ResponseItem{}, err
	}
	var ok bool
	if item.Key, item.Entry, ok = thumbstore.ParseEntry(record[:]); !ok {
		return ResponseItem{}, errMalformed
	}
	item.JPEG, err = readJPEG(r)
	return item, err
}

func appendJPEG(b, jpeg []byte) []byte {
	return append(bigEndian.AppendUint32(b, uint32(len(jpeg))), jpeg...)
}

func readJPEG(r io.Reader) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, errors.Join(err, errMalformed)
	}
	n := bigEndian.Uint32(size[:])
	if n == 0 {
		return nil, nil
	} else if n < 2 || n > MaxJPEGBytes {
		return nil, errMalformed
	}
	jpeg := make([]byte, n)
	if _, err := io.ReadFull(r, jpeg); err != nil || jpeg[0] != 0xff || jpeg[1] != 0xd8 {
		return nil, errors.Join(err, errMalformed)
	}
	return jpeg, nil
}

package partner

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"

	"redhen/appliance/feature/backups/format"
)

// maxPins limits the digests in one request. A circle has one for each replaced code.
const maxPins = 1024

var errOldPartner = fmt.Errorf("the partner has an older release: %w", errors.ErrUnsupported)

// retentionStore is what the operations of revision 1 need.
type retentionStore interface {
	format.Replacer
	format.VersionSource
	format.Pinner
	format.RoomMaker
}

// answerRetention carries out an authorized request of revision 1.
func (s *session) answerRetention(ctx context.Context, op byte, body []byte) ([]byte, error) {
	dir, ok := s.dir.(retentionStore)
	switch {
	case !ok:
		return nil, errors.ErrUnsupported
	case op == opReplace && len(body) >= nameSize:
		return nil, dir.Replace(ctx, format.Name(body), body[nameSize:])
	case op == opGetSetAside && len(body) == nameSize+1:
		return dir.GetSetAside(ctx, format.Name(body), int(body[nameSize]))
	case op == opPin && len(body)%nameSize == 0 && len(body) <= maxPins*nameSize:
		return nil, dir.Pin(ctx, decodeNames(body))
	case op == opMakeRoom && len(body) == 8:
		room, err := dir.MakeRoom(ctx, decodeSize(body))
		return binary.BigEndian.AppendUint64(nil, uint64(room)), err
	}
	return nil, errMalformed
}

func decodeSize(b []byte) int64 { return int64(min(binary.BigEndian.Uint64(b), math.MaxInt64/2)) }

// learnRevision pings the partner, and notes which operations it serves.
func (c *Conn) learnRevision(ctx context.Context) error {
	return c.withStream(ctx, func(s *stream) error {
		reply, err := s.request(opPing, nil)
		if len(reply) > 0 {
			c.revision = reply[0]
		}
		return err
	})
}

// Replace implements [format.Replacer]. Unlike Put, it waits for the reply.
func (c *Conn) Replace(ctx context.Context, name format.Name, data []byte) error {
	if c.revision < 1 {
		return errOldPartner
	}
	_, err := c.await(ctx, opReplace, name, data)
	return err
}

// GetSetAside implements [format.VersionSource]. An older partner has set nothing aside.
func (c *Conn) GetSetAside(ctx context.Context, name format.Name, slot int) ([]byte, error) {
	if c.revision < 1 {
		return nil, fs.ErrNotExist
	}
	return c.await(ctx, opGetSetAside, name, []byte{byte(slot)})
}

// Pin implements [format.Pinner].
func (c *Conn) Pin(ctx context.Context, digests []format.Name) error {
	if c.revision < 1 {
		return errOldPartner
	}
	return c.ask(ctx, opPin, encodeNames(digests[max(len(digests)-maxPins, 0):]))
}

// MakeRoom implements [format.RoomMaker].
func (c *Conn) MakeRoom(ctx context.Context, wanted int64) (room int64, err error) {
	if c.revision < 1 {
		return 0, errOldPartner
	}
	err = c.withStream(ctx, func(s *stream) error {
		reply, err := s.request(opMakeRoom, binary.BigEndian.AppendUint64(nil, uint64(wanted)))
		if err != nil || len(reply) != 8 {
			return cmp.Or(err, errMalformed)
		}
		room = decodeSize(reply)
		return nil
	})
	return room, err
}

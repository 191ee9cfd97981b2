package partner

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io/fs"
	"slices"

	"redhen/appliance/system/backup/format"
	"redhen/appliance/system/backup/store"
	"redhen/provision/ident"
	"redhen/raftnode/network/transport"
)

// maxStreams limits the streams for one store, each of which holds at most one object in memory.
const maxStreams = 6

// authorize returns the client whose store a key may read, and whether it may also write.
func (s *Service) authorize(key ident.BoxID) (c client, mayWrite bool, err error) {
	st := s.snapshot()
	reader := slices.IndexFunc(st.Pairings, func(p pairing) bool { return p.Sender == key && p.isReader() })
	for rank, matches := range []func(client) bool{
		func(c client) bool { return c.Key == key },
		func(c client) bool { return c.NextKey == key },
		func(c client) bool { return reader >= 0 && c.ID == st.Pairings[reader].StoredID },
	} {
		i := slices.IndexFunc(st.Clients, matches)
		if i < 0 {
			continue
		}
		if c = st.Clients[i]; !c.StoppedAt.IsZero() {
			err = ErrStopped
		} else if rank == 1 {
			err = s.updateClient(c.ID, func(c *client) {
				if c.NextKey == key {
					c.Key, c.NextKey = key, ""
				}
			})
		}
		return c, rank < 2, err
	}
	return c, false, fs.ErrPermission
}

// serveStore answers the requests on one stream.
func (s *Service) serveStore(ctx context.Context, from ident.BoxID, raw transport.Stream) {
	defer context.AfterFunc(ctx, func() { raw.Reset() })()
	conn := newStream(raw)
	c, _, err := s.authorize(from)
	if err == nil {
		h := s.holdingOf(c)
		release, ok := h.streams.Acquire(struct{}{}, maxStreams)
		if !ok {
			raw.Reset() // the sender tries again
			return
		}
		defer release()
		err = h.use(func(d *store.Dir) error {
			(&session{s, h, d, conn, from}).serve(ctx)
			return nil
		})
	}
	if err != nil {
		conn.writeReply(nil, err)
		conn.flush()
	}
}

// session is one stream of a sender to its store.
type session struct {
	service *Service
	holding *holding
	dir     interface {
		format.Store
		Maintain(context.Context) error
		Dropped() int64
	}
	*stream
	key ident.BoxID
}

// serve answers requests until the stream ends or misbehaves.
func (s *session) serve(ctx context.Context) {
	for count := 1; ; count++ {
		op, body, err := s.read()
		if err != nil {
			return
		}
		reply, err := s.answer(ctx, op, body)
		if err != nil && !slices.ContainsFunc(replyErrors, func(known error) bool { return errors.Is(err, known) }) {
			s.service.cfg.Logger.Debug("cannot serve a backup partner", "op", op, "err", err)
		}
		s.writeReply(reply, err)
		if (s.r.Buffered() == 0 || count%32 == 0 || op == opCommit) && s.flush() != nil {
			return
		}
		if op == opCommit && err != nil {
			return // what is left of its list must not be read as requests
		} else if op == opCommit && s.holding.maintaining.TryLock() {
			if err := s.dir.Maintain(ctx); err != nil && ctx.Err() == nil {
				s.service.cfg.Logger.Warn("cannot prune or check a partner's backup", "err", err)
			}
			s.holding.maintaining.Unlock()
		}
	}
}

// answer carries out a request, and returns its last reply.
func (s *session) answer(ctx context.Context, op byte, body []byte) ([]byte, error) {
	c, mayWrite, err := s.service.authorize(s.key) // the key may have been revoked since the last request
	switch {
	case err != nil || op == opPing:
		return nil, err
	case op == opGet && len(body) == nameSize:
		return s.dir.Get(ctx, format.Name(body))
	case op == opHeaders:
		return nil, s.sendHeaders(ctx)
	case !mayWrite:
		return nil, fs.ErrPermission
	case op == opPut && len(body) >= nameSize:
		return nil, s.dir.Put(ctx, format.Name(body), body[nameSize:])
	case op == opNames && len(body) == format.Buckets*nameSize:
		return nil, s.withNames(ctx, func(names *format.NameSet) error { return s.sendNames(names, decodeNames(body)) })
	case op == opCommit:
		return nil, s.withNames(ctx, func(names *format.NameSet) error { return s.commit(ctx, body, names) })
	case op == opReplaceKey && ident.BoxID(body).PublicKey() != nil:
		return nil, s.service.updateClient(c.ID, func(c *client) {
			if c.Key == s.key {
				c.NextKey = ident.BoxID(body)
			}
		})
	}
	return nil, errMalformed
}

func (s *session) sendHeaders(ctx context.Context) error {
	if err := s.holding.listing.Acquire(ctx, 1); err != nil {
		return err
	}
	defer s.holding.listing.Release(1)
	headers, err := s.dir.Headers(ctx)
	if err == nil {
		s.writeReply(binary.BigEndian.AppendUint32(nil, uint32(len(headers))), nil)
		for _, h := range headers {
			s.writeReply(h, nil)
		}
	}
	return err
}

// withNames calls fn with a copy of the store's names. Only one such copy exists at a time.
func (s *session) withNames(ctx context.Context, fn func(*format.NameSet) error) error {
	if err := s.holding.listing.Acquire(ctx, 1); err != nil {
		return err
	}
	defer s.holding.listing.Release(1)
	names, err := s.dir.Names(ctx)
	if err != nil {
		return err
	}
	return fn(names)
}

// sendNames lists the buckets whose digests differ from the sender's.
func (s *session) sendNames(names *format.NameSet, theirs []format.Name) error {
	s.writeReply(binary.BigEndian.AppendUint64(nil, uint64(s.dir.Dropped())), nil)
	for i, digest := range theirs {
		if digest == names.Digest(i) {
			s.write(sameBucket, nil)
		} else {
			s.write(listedBucket, encodeNames(names.Bucket(i)))
		}
	}
	return nil
}

// commit reduces names to those that the sender needs, and adds the header.
func (s *session) commit(ctx context.Context, header []byte, names *format.NameSet) error {
	if s.writeReply(digests(names), nil); s.flush() != nil {
		return s.flush()
	}
	err := s.readBuckets(names, names.Len(), func(bucket int, bits []byte) {
		needed := names.Bucket(bucket)[:0]
		for i, name := range names.Bucket(bucket) {
			if i/8 < len(bits) && bits[i/8]>>(i%8)&1 != 0 {
				needed = append(needed, name)
			}
		}
		names.SetBucket(bucket, needed)
	})
	if errors.Is(err, errTooManyNames) {
		return format.ErrIncomplete // the sender needs more names than the store has
	} else if err != nil {
		return err
	}
	if bytes.Equal(header, s.holding.lastHeader) && len(header) > 0 {
		return nil // the sender has missed the reply
	}
	if _, _, err = s.service.authorize(s.key); err == nil {
		err = s.dir.Commit(ctx, header, names)
	}
	if err == nil {
		s.holding.lastHeader = header
	}
	return err
}

package mainline

import (
	"context"
	"crypto/rand"
	"net"
	"net/netip"
	"slices"
	"time"

	"redhen/provision/p2p/mainline/krpc"
)

const (
	// A query is overdue after three times the mean round-trip time of its exchange, within these
	// limits. Other nodes are then asked, but a late reply still counts.
	minPatience = 700 * time.Millisecond
	maxPatience = 4 * time.Second

	// maxQueries limits the packets that one exchange sends.
	maxQueries = 500
)

// transaction identifies the reply to a query. Its ID is random, so that only the node that was
// asked can reply.
type transaction struct {
	addr netip.AddrPort
	id   [4]byte
}

// query is a query that has been sent.
type query struct {
	transaction
	method  string
	sentAt  time.Time
	replies chan<- reply
	reply   *krpc.Message // nil until the exchange has received a response or an error

	isBootstrap bool // the recipient is a bootstrap host
}

type reply struct {
	query      *query
	message    *krpc.Message
	receivedAt time.Time
}

func (q *query) hasSucceeded() bool { return q.reply != nil && q.reply.Type == krpc.TypeResponse }

// isWorthRemembering reports whether the node has answered and has reported this socket's address.
func (q *query) isWorthRemembering() bool { return q.hasSucceeded() && q.reply.ObservedAddr.IsValid() }

// HandlePacket processes a packet that the socket has received, and reports whether it is a DHT
// message. It never blocks, and keeps no reference to the packet.
func (c *Client) HandlePacket(packet []byte, from net.Addr) bool {
	m := krpc.Parse(packet)
	if m == nil {
		return false
	}
	udp, ok := from.(*net.UDPAddr)
	if !ok || m.Type == krpc.TypeQuery || len(m.Transaction) != len(transaction{}.id) {
		return true
	}
	t := transaction{unmap(udp.AddrPort()), [4]byte([]byte(m.Transaction))}
	c.mu.Lock()
	q := c.pending[t]
	delete(c.pending, t)
	c.mu.Unlock()
	if q != nil {
		q.replies <- reply{q, m, time.Now()} // the channel has room for one reply to every query
	}
	return true
}

// exchange holds the queries and replies of one call. Only the calling goroutine uses it.
type exchange struct {
	client  *Client
	queries []*query
	replies chan reply
	reports addrReports

	answerCount int // replies, without those of bootstrap hosts
	totalRTT    time.Duration
}

func (c *Client) newExchange() *exchange {
	return &exchange{client: c, replies: make(chan reply, maxQueries), reports: addrReports{}}
}

// send sends a query. A query that cannot be sent is returned with a zero time, and so is overdue.
func (e *exchange) send(to netip.AddrPort, m krpc.Message) *query {
	c := e.client
	q := &query{transaction: transaction{addr: to}, method: m.Method, replies: e.replies}
	if len(e.queries) == maxQueries {
		return q
	}
	e.queries = append(e.queries, q)
	rand.Read(q.id[:])
	m.Type, m.Transaction, m.Sender, m.IsReadOnly = krpc.TypeQuery, string(q.id[:]), c.id, true
	c.mu.Lock()
	c.pending[q.transaction] = q
	c.table.recordQuery(to)
	socket := c.socket
	c.mu.Unlock()
	if socket != nil {
		if _, err := socket.WriteTo(m.Encode(), net.UDPAddrFromAddrPort(to)); err == nil {
			q.sentAt = time.Now()
		}
	}
	return q
}

// patience returns the time after which a query is overdue.
func (e *exchange) patience() time.Duration {
	return min(max(3*e.totalRTT/time.Duration(max(e.answerCount, 1)), minPatience), maxPatience)
}

// isAwaited reports whether q is unanswered and was sent less than limit ago.
func (q *query) isAwaited(limit time.Duration) bool {
	return q.reply == nil && time.Since(q.sentAt) < limit
}

func countAwaited(queries []*query, limit time.Duration) (count int) {
	for _, q := range queries {
		if q.isAwaited(limit) {
			count++
		}
	}
	return count
}

// receive waits briefly for a reply and returns its query, or nil if no reply arrives.
func (e *exchange) receive(ctx context.Context) *query {
	timer := time.NewTimer(minPatience / 4)
	defer timer.Stop()
	select {
	case r := <-e.replies:
		r.query.reply = r.message
		if !r.query.isBootstrap {
			e.answerCount++
			e.totalRTT += max(r.receivedAt.Sub(r.query.sentAt), 0)
			e.reports.add(r.query.addr, r.message.ObservedAddr)
		}
		return r.query
	case <-timer.C:
	case <-ctx.Done():
	}
	return nil
}

// await waits until each of the queries is answered or overdue. While none has succeeded, it
// waits longer, because the line may be slow.
func (e *exchange) await(ctx context.Context, queries []*query) {
	for ctx.Err() == nil {
		limit := maxPatience
		if slices.ContainsFunc(queries, (*query).hasSucceeded) {
			limit = e.patience()
		}
		if countAwaited(queries, limit) == 0 {
			return
		}
		e.receive(ctx)
	}
}

// ping asks the nodes for this socket's address and waits for their replies.
func (e *exchange) ping(ctx context.Context, nodes []netip.AddrPort) {
	if ctx.Err() == nil {
		e.await(ctx, e.sendPings(nodes))
	}
}

func (e *exchange) sendPings(nodes []netip.AddrPort) (queries []*query) {
	for _, addr := range nodes {
		queries = append(queries, e.send(addr, krpc.Message{Method: krpc.MethodPing}))
	}
	return queries
}

// close stops accepting replies, and updates the remembered nodes and the observed address.
func (e *exchange) close() {
	c := e.client
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isCutOff = c.isCutOff && e.answerCount == 0
	for _, q := range e.queries {
		delete(c.pending, q.transaction)
		switch {
		case q.isBootstrap || q.method == krpc.MethodPut:
		case q.isWorthRemembering():
			c.table.recordAnswer(krpc.Node{ID: q.reply.Sender, Addr: q.addr})
		case e.answerCount >= minSubnets && !q.sentAt.IsZero() && !q.isAwaited(e.patience()):
			// Silence counts against a node only while the internet connection works.
			c.table.recordFailure(q.addr)
		}
	}
	if o, ok := summarize(e.reports); ok {
		c.updateObservation(o)
	}
}

package dnszone

import "github.com/miekg/dns"

// maxUDPBytes is the largest UDP payload that fits into the minimum IPv6 MTU without fragmentation.
const maxUDPBytes = 1232

// transport says how a query arrived, which determines the size of its response.
type transport int

const (
	overTCP transport = iota
	overUDP
	overUDPRateLimited
)

// respond returns the response to a DNS message, or nil if the message is not a readable query.
func (c *Config) respond(packet []byte, via transport) []byte {
	var query dns.Msg
	if query.Unpack(packet) != nil || query.Response {
		return nil
	}
	reply := new(dns.Msg).SetReply(&query)
	size := dns.MinMsgSize
	edns := query.IsEdns0()
	if edns != nil {
		reply.SetEdns0(maxUDPBytes, edns.Do())
		size = min(int(edns.UDPSize()), maxUDPBytes)
	}
	switch {
	case query.Opcode != dns.OpcodeQuery:
		reply.Rcode = dns.RcodeNotImplemented
	case len(query.Question) != 1:
		reply.Rcode = dns.RcodeFormatError
	case edns != nil && edns.Version() != 0:
		reply.Rcode = dns.RcodeBadVers
	case via == overUDPRateLimited:
		// An empty response cannot amplify an attack, and a real resolver retries over TCP.
		reply.Truncated = true
	default:
		c.answer(query.Question[0], reply)
	}
	if via == overTCP {
		size = dns.MaxMsgSize
	}
	if reply.Truncate(size); reply.Truncated {
		reply.Answer = nil // a partial RRset must not be used (RFC 2181 §9)
	}
	reply.Compress = true
	response, err := reply.Pack()
	if err != nil {
		c.Logger.Debug("cannot encode DNS response", "err", err)
		return nil
	}
	return response
}

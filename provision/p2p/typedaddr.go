package p2p

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/sleep"
	"redhen/provision/statedir"
	"redhen/provision/wire"
)

// A typed address is a HOST:PORT that a keeper entered for a box, usually a dynamic DNS name and a
// port that is forwarded by hand. It is only a hint, because libp2p authenticates whoever answers.
//
// Address records hold only IP addresses. A box therefore announces its own typed address to each
// member in typedAddrProtocol: it sends one string, and the member replies true after storing it.
const (
	typedAddrProtocol      = "/redhen/address/1"
	typedAddrCheckInterval = 5 * time.Second  // between checks for members that need an announcement
	nameRefreshInterval    = 30 * time.Second // between lookups in the background
	dialLookupTimeout      = 2 * time.Second  // the longest that a lookup delays a dial
	slowLookupTimeout      = 15 * time.Second // enough to ask another DNS server after a dead one
	maxAddrsPerFamily      = 2                // IPv4 or IPv6 addresses used from one name
)

// typedAddrFile is the stored form of the typed addresses. The values are canonical.
type typedAddrFile struct {
	// Typed holds the addresses that were entered at this box. The box's own entry becomes empty
	// when it is removed, so that members who were offline still learn of the removal.
	Typed map[ident.BoxID]string `json:"typed"`
	// Announced holds the addresses that members announced for themselves.
	Announced map[ident.BoxID]string `json:"announced"`
}

// typedAddrs holds the typed addresses of a host and the results of resolving them.
type typedAddrs struct {
	wake    chan struct{} // capacity 1: runTypedAddrs has new work
	writeMu sync.Mutex    // serializes changes to file, and is acquired before mu

	mu       sync.Mutex
	file     typedAddrFile               // its maps are replaced, never modified
	resolved map[string][]netip.AddrPort // the last answer for each address
	slow     map[string]ident.BoxID      // addresses whose lookup took too long for a dial
}

// loadTypedAddrs reads the typed addresses. A damaged file must not stop a box from starting.
func (h *Host) loadTypedAddrs() {
	t := &h.typedAddrs
	t.wake, t.resolved, t.slow = make(chan struct{}, 1), map[string][]netip.AddrPort{}, map[string]ident.BoxID{}
	if err := h.readStateFile(statedir.TypedAddressesFile, &t.file); err != nil {
		h.log.Warn("cannot read typed addresses", "err", err)
	}
}

// readStateFile decodes a JSON file beside the address book into v. A missing file is no error.
func (h *Host) readStateFile(name string, v any) error {
	if h.cfg.AddrBookDir == "" {
		return nil
	}
	raw, err := atomicfile.ReadWithBackup(filepath.Join(h.cfg.AddrBookDir, name), addrbook.MaxBookBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	return json.Unmarshal(raw, v)
}

// writeStateFile durably replaces a JSON file beside the address book.
func (h *Host) writeStateFile(name string, v any) error {
	raw, err := json.Marshal(v)
	if err != nil || h.cfg.AddrBookDir == "" {
		return err
	}
	return atomicfile.WriteWithBackup(filepath.Join(h.cfg.AddrBookDir, name), raw)
}

func (t *typedAddrs) snapshot() typedAddrFile {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.file
}

// TypedAddr returns the address that was entered at this box for box, as HOST:PORT, or "".
func (h *Host) TypedAddr(box ident.BoxID) string { return h.typedAddrs.snapshot().Typed[box] }

// AnnouncedAddr returns the address that was entered at box for itself, as far as box has
// announced it to this box, or "".
func (h *Host) AnnouncedAddr(box ident.BoxID) string { return h.typedAddrs.snapshot().Announced[box] }

// SetTypedAddr durably stores the address at which box can be reached. box may be this box, a
// member, or an inviter that is not a member yet. A blank text removes the address. The default
// port is the listening port for this box, and [netaddr.DefaultPort] for others. The error is one
// of [netaddr.ParseHostPort], or says that the file was not written. Nothing has changed then.
func (h *Host) SetTypedAddr(box ident.BoxID, text string) error {
	if _, err := ident.ParseBoxID(string(box)); err != nil {
		return err
	}
	return h.storeTypedAddr(box, text, func(f typedAddrFile) map[ident.BoxID]string { return f.Typed })
}

// storeTypedAddr parses text and stores it for box in the map that section selects.
func (h *Host) storeTypedAddr(box ident.BoxID, text string, section func(typedAddrFile) map[ident.BoxID]string) error {
	text, err := h.canonicalTypedAddr(box, text)
	if err != nil {
		return err
	}
	t := &h.typedAddrs
	t.writeMu.Lock()
	defer t.writeMu.Unlock()
	old := t.snapshot()
	if section(old)[box] == text {
		return nil
	}
	next := typedAddrFile{h.retainTypedAddrs(old.Typed), h.retainTypedAddrs(old.Announced)}
	if section(next)[box] = text; text == "" && box != h.self {
		delete(section(next), box)
	}
	if err := h.writeStateFile(statedir.TypedAddressesFile, next); err != nil {
		return fmt.Errorf("save typed address: %w", err)
	}
	t.mu.Lock()
	t.file = next
	delete(t.resolved, section(old)[box])
	t.mu.Unlock()
	sleep.Wake(t.wake)
	h.notifyNewAddrs(box)
	return nil
}

func (h *Host) canonicalTypedAddr(box ident.BoxID, text string) (string, error) {
	if strings.TrimSpace(text) == "" {
		return "", nil
	}
	port := uint16(netaddr.DefaultPort)
	if box == h.self {
		port = h.port
	}
	addr, err := netaddr.ParseHostPort(text, port)
	if ip, _ := netip.ParseAddr(addr.Host); ip.IsValid() && !h.isDialableIP(ip) {
		err = netaddr.ErrUnusableAddr
	}
	return addr.String(), err
}

// retainTypedAddrs returns a copy of addrs. Like the address book, it keeps the addresses of
// departed boxes, which may rejoin, but only while there is room.
func (h *Host) retainTypedAddrs(addrs map[ident.BoxID]string) map[ident.BoxID]string {
	kept := map[ident.BoxID]string{}
	for box, addr := range addrs {
		if len(addrs) < 2*p2papi.MaxMembers || box == h.self || h.accessPolicy.isMemberOrPairingPartner(box) {
			kept[box] = addr
		}
	}
	return kept
}

// notifyNewAddrs publishes the addresses of this box again, or redials another box.
func (h *Host) notifyNewAddrs(box ident.BoxID) {
	if box == h.self {
		sleep.Wake(h.republishAddrsSignal)
	} else {
		h.notifyNewRoute(box)
	}
}

// isDialableIP excludes addresses such as 0.0.0.0, which DNS filters return for a blocked name.
func (h *Host) isDialableIP(ip netip.Addr) bool {
	return ip.IsGlobalUnicast() || ip.IsLoopback() && h.cfg.AdvertiseLoopback
}

// resolveTypedAddr returns the current IP addresses for the typed and the announced address of
// box, or of the box whose unlock identity it is. If DNS fails, it returns the previous answers.
func (h *Host) resolveTypedAddr(ctx context.Context, box ident.BoxID) (addrs []netip.AddrPort) {
	if owner, ok := h.UnlockIdentityOwner(box); ok {
		box = owner
	}
	ctx, cancel := context.WithTimeout(ctx, dialLookupTimeout)
	defer cancel()
	t := &h.typedAddrs
	for _, text := range slices.Compact([]string{h.TypedAddr(box), h.AnnouncedAddr(box)}) {
		found, _ := h.lookupTypedAddr(ctx, text)
		addrs = append(addrs, found...)
		if text != "" && errors.Is(ctx.Err(), context.DeadlineExceeded) {
			t.mu.Lock()
			t.slow[text] = box
			t.mu.Unlock()
			sleep.Wake(t.wake)
		}
	}
	return addrs
}

// LookupTypedAddr returns the current IP addresses for [Host.TypedAddr]. It waits until DNS
// answers or ctx is done. If DNS fails, it returns the previous answer.
func (h *Host) LookupTypedAddr(ctx context.Context, box ident.BoxID) []netip.AddrPort {
	return h.refreshTypedAddr(ctx, box, h.TypedAddr(box))
}

func (h *Host) refreshTypedAddr(ctx context.Context, box ident.BoxID, text string) []netip.AddrPort {
	ctx, cancel := context.WithTimeout(ctx, slowLookupTimeout)
	defer cancel()
	addrs, changed := h.lookupTypedAddr(ctx, text)
	if changed {
		h.notifyNewAddrs(box)
	}
	return addrs
}

// lookupTypedAddr resolves a stored address and remembers the answer.
func (h *Host) lookupTypedAddr(ctx context.Context, text string) (addrs []netip.AddrPort, changed bool) {
	addr, err := netaddr.ParseHostPort(text, netaddr.DefaultPort)
	if err != nil {
		return nil, false
	}
	ips, err := h.cfg.LookupHost(ctx, addr.Host)
	t := &h.typedAddrs
	t.mu.Lock()
	defer t.mu.Unlock()
	if dnsErr, ok := errors.AsType[*net.DNSError](err); err != nil && !(ok && dnsErr.IsNotFound) {
		return t.resolved[text], false
	}
	countByFamily := map[int]int{}
	for _, ip := range slices.SortedFunc(slices.Values(ips), netip.Addr.Compare) {
		if ip = ip.Unmap(); h.isDialableIP(ip) && countByFamily[ip.BitLen()] < maxAddrsPerFamily {
			countByFamily[ip.BitLen()]++
			addrs = append(addrs, netip.AddrPortFrom(ip, addr.Port))
		}
	}
	changed = !slices.Equal(t.resolved[text], addrs)
	t.resolved[text] = addrs
	return addrs, changed
}

// ownTypedAddrs returns the last answer for the typed address of this box. It does not block.
func (h *Host) ownTypedAddrs() []netip.AddrPort {
	t := &h.typedAddrs
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.resolved[t.file.Typed[h.self]])
}

// announcement identifies an address that a member has stored, and the connection that carried it.
type announcement struct {
	text        string
	connectedAt time.Time
}

// runTypedAddrs keeps the typed address of this box resolved and announced, and finishes the
// lookups that took too long for a dial. It runs until ctx is done.
func (h *Host) runTypedAddrs(ctx context.Context) {
	t := &h.typedAddrs
	announced := map[ident.BoxID]announcement{}
	var refreshedAt time.Time
	for ctx.Err() == nil {
		t.mu.Lock()
		own, hasOwn := t.file.Typed[h.self]
		due := maps.Clone(t.slow)
		clear(t.slow)
		t.mu.Unlock()
		var tick <-chan time.Time
		var wg sync.WaitGroup
		if hasOwn {
			tick = time.After(typedAddrCheckInterval)
			if time.Since(refreshedAt) >= nameRefreshInterval {
				due[own], refreshedAt = h.self, time.Now()
			}
		}
		for text, box := range due {
			wg.Go(func() { h.refreshTypedAddr(ctx, box, text) })
		}
		if hasOwn {
			h.announceTypedAddr(ctx, own, announced)
		}
		wg.Wait()
		select {
		case <-ctx.Done():
		case <-tick:
		case <-t.wake:
			refreshedAt = time.Time{}
		}
	}
}

// announceTypedAddr sends text to the connected members that offer typedAddrProtocol and have not
// yet confirmed text on their current connection.
func (h *Host) announceTypedAddr(ctx context.Context, text string, announced map[ident.BoxID]announcement) {
	for _, l := range h.LinkStatuses() {
		current := announcement{text, l.StateChangedAt}
		offered, _ := h.libp2pHost.Peerstore().SupportsProtocols(toPeerID(l.Box), typedAddrProtocol)
		if l.State != LinkDown && len(offered) > 0 && announced[l.Box] != current && h.sendTypedAddr(ctx, l.Box, text) {
			announced[l.Box] = current
		}
	}
}

// sendTypedAddr reports whether the member has stored text.
func (h *Host) sendTypedAddr(ctx context.Context, to ident.BoxID, text string) (stored bool) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	s, err := h.Open(ctx, to, typedAddrProtocol)
	if err != nil {
		return false
	}
	defer s.Reset()
	s.SetDeadline(time.Now().Add(dialTimeout))
	return wire.Write(s, text) == nil && wire.Read(s, 1, &stored) == nil && stored
}

// handleTypedAddr stores the address that a member announces for itself.
func (h *Host) handleTypedAddr(_ context.Context, from ident.BoxID, s Stream) {
	s.SetDeadline(time.Now().Add(dialTimeout))
	var text string
	err := wire.Read(s, netaddr.MaxHostPortBytes, &text)
	if err == nil {
		err = h.storeTypedAddr(from, text, func(f typedAddrFile) map[ident.BoxID]string { return f.Announced })
	}
	if err != nil {
		h.log.Debug("announced address not stored", "box", from.Short(), "err", err)
	}
	_ = wire.Write(s, err == nil) // without a reply, the member announces the address again
}

package container

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// failSafe is a table that cuts a network off while its firewall is missing. Debian's nftables.service
// deletes all tables when it is reloaded, except those that belong to a netlink socket. The kernel
// deletes such a table when its socket closes, so the firewall, which must outlive a crash, cannot be one.
type failSafe struct {
	conn  *nftables.Conn // nil if there is no table
	table *nftables.Table
}

// open creates the table. It does nothing on kernels before 5.12, whose tables have no owners.
func (f *failSafe) open(endpoints []*endpoint) error {
	table := &nftables.Table{Name: "redhen-failsafe-" + endpoints[0].link, Family: nftables.TableFamilyINet}
	var socket *netlink.Conn
	conn, err := nftables.New(nftables.AsLasting(), nftables.WithSockOptions(func(c *netlink.Conn) error {
		socket = c
		return nil
	}))
	if err != nil {
		return err
	}
	if err := createOwnedTable(socket, table); errors.Is(err, unix.EINVAL) || errors.Is(err, unix.EOPNOTSUPP) {
		return conn.CloseLasting()
	} else if err != nil {
		return errors.Join(fmt.Errorf("create firewall table %s: %w", table.Name, err), conn.CloseLasting())
	}
	f.conn = conn
	f.table = table
	return writeFailSafeRules(&transaction{conn: conn, table: table}, endpoints)
}

// writeFailSafeRules drops only packets that the firewall would have dropped or changed before.
func writeFailSafeRules(t *transaction, endpoints []*endpoint) error {
	const sourceOffset = 12
	afterFilter := nftables.ChainPriorityRef(*nftables.ChainPriorityFilter + 1)
	afterNAT := nftables.ChainPriorityRef(*nftables.ChainPriorityNATSource + 1)
	drop := verdict(expr.VerdictDrop)
	t.chain("input", nftables.ChainHookInput, afterFilter)
	for _, e := range endpoints {
		t.add(matchInterface(expr.MetaKeyIIFNAME, e.link+"\x00"), drop)
	}
	t.chain("forward", nftables.ChainHookForward, afterFilter)
	t.add(matchState(expr.CtStateBitESTABLISHED|expr.CtStateBitRELATED), verdict(expr.VerdictAccept))
	for _, e := range endpoints {
		t.add(matchInterface(expr.MetaKeyOIFNAME, e.link+"\x00"), drop)
	}
	t.chain("unmasqueraded", nftables.ChainHookPostrouting, afterNAT)
	for _, e := range endpoints {
		from := matchInterface(expr.MetaKeyIIFNAME, e.link+"\x00") // the box's own refusals can have that address too
		t.add(from, matchMeta(expr.MetaKeyNFPROTO, unix.NFPROTO_IPV4), matchAddr(sourceOffset, netip.PrefixFrom(e.addr, 32)), drop)
	}
	return t.commit()
}

// createOwnedTable creates a table with the flag NFT_TABLE_F_OWNER, which package nftables cannot set.
func createOwnedTable(socket *netlink.Conn, table *nftables.Table) error {
	const ownerFlag = 2
	attributes, err := netlink.MarshalAttributes([]netlink.Attribute{
		{Type: unix.NFTA_TABLE_NAME, Data: []byte(table.Name + "\x00")},
		{Type: unix.NFTA_TABLE_FLAGS, Data: binary.BigEndian.AppendUint32(nil, ownerFlag)},
	})
	if err != nil {
		return err
	}
	batchHeader := []byte{unix.AF_UNSPEC, unix.NFNETLINK_V0, 0, unix.NFNL_SUBSYS_NFTABLES} // struct nfgenmsg
	create := netlink.Message{
		Header: netlink.Header{
			Type:  unix.NFNL_SUBSYS_NFTABLES<<8 | unix.NFT_MSG_NEWTABLE,
			Flags: netlink.Request | netlink.Acknowledge | netlink.Create,
		},
		Data: slices.Concat([]byte{byte(table.Family), unix.NFNETLINK_V0, 0, 0}, attributes),
	}
	_, err = socket.SendMessages([]netlink.Message{
		{Header: netlink.Header{Type: unix.NFNL_MSG_BATCH_BEGIN, Flags: netlink.Request}, Data: batchHeader},
		create,
		{Header: netlink.Header{Type: unix.NFNL_MSG_BATCH_END, Flags: netlink.Request}, Data: batchHeader},
	})
	if err == nil {
		_, err = socket.Receive()
	}
	return err
}

// close deletes the table. It does not leave that to the kernel, because a child process that is just
// starting may hold the socket a little longer.
func (f *failSafe) close() error {
	if f.conn == nil {
		return nil
	}
	conn := f.conn
	f.conn = nil
	conn.DelTable(f.table)
	return errors.Join(conn.Flush(), conn.CloseLasting())
}

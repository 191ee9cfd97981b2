package bootconfig

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/BurntSushi/toml"

	"redhen/provision/roster"
)

// Limits on [GiftHints.DirectoryNodes]. They keep a settings file below [MaxFileSize].
const (
	MaxDirectoryNodes   = 200
	maxDirectoryNodeLen = 200 // bytes
)

// Limits on [GiftHints.KeeperShare].
const (
	MinKeeperShare = 10
	MaxKeeperShare = 90
)

// giftHintPrefix starts a line that holds a hint. A hint is written as a comment, because a gift
// may run an older release than its giver. Such a release would report an unknown key as a problem
// with the card, and cannot read a list of more than maxValueLines lines.
const giftHintPrefix = "#+"

// GiftHints holds the parts of a gift's settings without which the gift can still join.
type GiftHints struct {
	RecipientName  string   // the recipient's name as the giver typed it; satisfies roster.ValidatePersonName
	KeeperShare    int      // percentage of the disk to reserve for the recipient; zero if the giver chose none
	PartnerTicket  Secret   // for a gift that creates its own circle and becomes the giver's backup partner
	InviterAddress string   // HOST:PORT of the box that issued the ticket
	DirectoryNodes []string // nodes of the public directories that have answered the giver's box
}

func (h GiftHints) equal(o GiftHints) bool {
	return h.RecipientName == o.RecipientName && h.KeeperShare == o.KeeperShare && h.PartnerTicket == o.PartnerTicket && h.InviterAddress == o.InviterAddress && slices.Equal(h.DirectoryNodes, o.DirectoryNodes)
}

// WithoutRoutes returns h without the hints that are needed only to find the giver's box.
func (h GiftHints) WithoutRoutes() GiftHints {
	return GiftHints{RecipientName: h.RecipientName, KeeperShare: h.KeeperShare}
}

// set stores one hint. It skips an unknown key, an invalid value and a node beyond the limit.
func (h *GiftHints) set(key, value string) {
	isAddress := value != "" && !strings.ContainsFunc(value, func(r rune) bool { return r < ' ' || r >= unicode.MaxASCII || r == '"' || r == '\\' })
	switch {
	case key == "recipient":
		if name := strings.TrimSpace(roster.NormalizeName(value)); roster.ValidatePersonName(name) == nil {
			h.RecipientName = name
		}
	case key == "keeper_share":
		if n, err := strconv.Atoi(value); err == nil && n >= MinKeeperShare && n <= MaxKeeperShare {
			h.KeeperShare = n
		}
	case key == "partner_ticket" && isAddress && len(value) <= maxTextLen:
		h.PartnerTicket = Secret(value)
	case key == "inviter_address" && isAddress && len(value) <= maxTextLen+len(":65535"):
		h.InviterAddress = value
	case key == "directory_node" && isAddress && len(value) <= maxDirectoryNodeLen && len(h.DirectoryNodes) < MaxDirectoryNodes:
		h.DirectoryNodes = append(h.DirectoryNodes, value)
	}
}

// parseGiftHints returns the hints in a redhen.toml.
func parseGiftHints(content []byte) (h GiftHints) {
	for line := range strings.Lines(string(content)) {
		hint, isHint := strings.CutPrefix(trimBlanks(line), giftHintPrefix)
		key, raw, _ := strings.Cut(hint, "=")
		if raw = trimBlanks(raw); isHint && !strings.HasPrefix(raw, "[") && !strings.HasPrefix(raw, "{") { // deep nesting takes minutes to decode
			h.set(trimBlanks(key), parseValue(raw).text)
		}
	}
	return h
}

// encode returns the lines that end a gift's redhen.toml, or nothing if there are no hints. It
// omits what parseGiftHints would skip.
func (h GiftHints) encode() []byte {
	var b bytes.Buffer
	var written GiftHints
	write := func(key, value string) {
		before := written
		if written.set(key, value); written.equal(before) {
			return
		}
		if b.Len() == 0 {
			b.WriteString("\n# Lines that begin with #+ are hints for a gift. The box also works without them.\n")
		}
		line, _ := toml.Marshal(map[string]string{key: value}) // TOML can encode every string
		fmt.Fprintf(&b, "%s %s", giftHintPrefix, line)
	}
	write("recipient", h.RecipientName)
	write("keeper_share", strconv.Itoa(h.KeeperShare))
	write("partner_ticket", string(h.PartnerTicket))
	write("inviter_address", h.InviterAddress)
	for _, node := range h.DirectoryNodes {
		write("directory_node", node)
	}
	return b.Bytes()
}

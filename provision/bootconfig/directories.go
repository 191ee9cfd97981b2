package bootconfig

import (
	"cmp"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// Special values and the limit of the fields of [Directories].
const (
	SwitchOn             = "on"
	SwitchOff            = "off"
	DefaultContacts      = "default"
	MaxBootstrapContacts = 16
)

// Directories configures the public directories in which boxes look up each other's addresses. An
// empty field is not set: it keeps an earlier value, or else selects the default.
type Directories struct {
	IPFS, Mainline string // SwitchOn or SwitchOff

	// IPFSBootstrap and MainlineBootstrap are DefaultContacts, or contacts separated by spaces. A
	// contact is a multiaddr that ends in /p2p/ID for IPFS, and HOST:PORT for Mainline.
	IPFSBootstrap, MainlineBootstrap string
}

// SplitContacts returns the contacts in a field of [Directories], or nil for the built-in ones.
func SplitContacts(list string) []string {
	if list == "" || list == DefaultContacts {
		return nil
	}
	return strings.Split(list, " ")
}

// directoryField is a field of Directories with its key in redhen.toml and its validation.
type directoryField struct {
	key   string
	value *string
	check func(string) (string, ProblemCode)
}

func (d *Directories) fields() []directoryField {
	return []directoryField{
		{"ipfs", &d.IPFS, checkSwitch}, {"ipfs_bootstrap", &d.IPFSBootstrap, checkIPFSContacts},
		{"mainline", &d.Mainline, checkSwitch}, {"mainline_bootstrap", &d.MainlineBootstrap, checkMainlineContacts},
	}
}

// Normalize converts the values that a user typed to their stored form. It reports the first
// invalid value as a Problem, whose Code is otherwise empty.
func (d Directories) Normalize() (Directories, Problem) {
	var p problemList
	for _, f := range d.fields() {
		p.parseField(0, f.key, *f.value, f.check, f.value)
	}
	if len(p.list) > 0 {
		return Directories{}, p.list[0]
	}
	return d, Problem{}
}

// MergeOver returns d with its empty fields filled in from older.
func (d Directories) MergeOver(older Directories) Directories {
	for i, f := range d.fields() {
		*f.value = cmp.Or(*f.value, *older.fields()[i].value)
	}
	return d
}

// takeDirectories removes the keys of the directories from t. Contacts may be a list or a string.
func (t *tomlTable) takeDirectories() (d Directories) {
	for _, f := range d.fields() {
		if list, isList := t.values[f.key].listOrTable.([]any); isList {
			text := cmp.Or(strings.TrimSpace(fmt.Sprintln(list...)), DefaultContacts)
			t.values[f.key] = tomlValue{lineNumber: t.values[f.key].lineNumber, text: text}
		}
		t.takeString(f.key, f.check, f.value)
	}
	return d
}

func checkSwitch(s string) (string, ProblemCode) {
	switch s = strings.ToLower(strings.TrimSpace(s)); {
	case isYes(s) || s == "an" || s == "ein":
		return SwitchOn, ""
	case s != "" && isNo(s) || s == "aus":
		return SwitchOff, ""
	}
	return "", CodeInvalidSwitch
}

func checkIPFSContacts(s string) (string, ProblemCode) {
	pattern := regexp.MustCompile(`^(/[\w.:-]+){2,}/p2p/[[:alnum:]]{40,}$`)
	return checkContacts(s, CodeInvalidIPFSContact, pattern.MatchString)
}

func checkMainlineContacts(s string) (string, ProblemCode) {
	hostPattern := regexp.MustCompile(`^[\w.-]+$`) // boxes use the Mainline DHT only over IPv4
	return checkContacts(s, CodeInvalidMainlineContact, func(contact string) bool {
		host, port, _ := net.SplitHostPort(contact)
		n, err := strconv.ParseUint(port, 10, 16)
		return err == nil && n > 0 && hostPattern.MatchString(host)
	})
}

// checkContacts validates a list of contacts that are separated by spaces or commas.
func checkContacts(s string, invalid ProblemCode, isValid func(string) bool) (string, ProblemCode) {
	list := strings.FieldsFunc(s, func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
	if len(list) == 1 && strings.EqualFold(list[0], DefaultContacts) {
		return DefaultContacts, ""
	}
	if len(list) == 0 || len(list) > MaxBootstrapContacts {
		return "", invalid
	}
	for _, contact := range list {
		if len(contact) > maxTextLen || !isValid(contact) {
			return "", invalid
		}
	}
	return strings.Join(list, " "), ""
}

package corrupt

import (
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"redhen/provision/atomicfile"
	"redhen/provision/statedir"
	"redhen/provision/wire"
)

// leftover says how a file comes about that a box at rest does not have.
type leftover struct {
	from string // one for each of yesterday's files of this kind; "": one in all
	name string // {file}, {base}, {stem} and {shard} are of that file; "": the kind's pattern
	text string // "": the bytes of that file
}

func leftovers() map[string]leftover {
	const aside = statedir.DotDamaged + "1"
	record := func(fields ...any) string {
		m := map[int]any{}
		for i, f := range fields {
			m[i+1] = f
		}
		return string(wire.MustMarshal(m))
	}
	return map[string]leftover{
		"log aside":     {from: "log", name: statedir.Log + aside + "/{base}"},
		"key aside":     {from: "key", name: "{file}" + aside},
		"former":        {from: "state", name: statedir.Former + "1999-01-01/{file}"},
		"numberless":    {text: "this box does not know which numbers it has used\n"},
		"state aside":   {from: "state", name: "{file}" + aside},
		"chunk aside":   {from: "chunk", name: path.Join(statedir.Chunks, statedir.BadChunks, "{base}")},
		"journal aside": {from: "journal", name: "{file}" + aside},
		"branch aside":  {from: "state", name: "{stem}" + statedir.DotBranch + aside},
		"branch":        {from: "state", name: "{stem}" + statedir.DotBranch},
		"snapshot":      {from: "state", name: "{file}" + statedir.DotSnapshot + "1"},
		"received":      {from: "state", name: "{file}" + statedir.DotReceived + "1"},
		"rebuilt":       {from: "state", name: "{file}" + statedir.DotRebuilt},
		"theirs":        {from: "state", name: "{shard}" + statedir.DotTheirs},
		"mine":          {from: "state", name: "{shard}" + statedir.DotTheirs + statedir.DotMine},
		"lost":          {from: "state", name: "{file}" + statedir.DotLost, text: "the votes of this replica are lost\n"},
		"reset":         {from: "state", name: "{file}" + statedir.DotReset, text: "\x00\x00\x00\x00\x00\x00\x00\x01"},
		"era":           {from: "state", name: "{shard}" + statedir.DotEra, text: record(70, 71, 1)},
		"ended":         {from: "state", name: "{shard}" + statedir.DotEnded, text: record(1, 0)},
		"loss":          {from: "state", name: "{shard}" + statedir.DotLoss, text: "946684800000\n/a file"},
		"names":         {from: "state", name: "{shard}" + statedir.DotNames, text: "of another day"},
		"facts":         {name: path.Join(statedir.Prints, "0000000000000070"+statedir.DotFacts), text: "of a space that is gone"},
		"prints":        {name: path.Join(statedir.Prints, "0000000000000070"+statedir.DotPrints), text: "of a space that is gone"},
		"last run":      {text: record(1)},
		"marker":        {text: "of another run"},
		"torch":         {text: record()},
		"logins":        {text: record()},
		"logouts":       {text: record()},
		"way":           {text: record(70, 1)},
		"counts":        {text: record()},
		"tickets":       {text: "\x80"},
		"copies":        {text: record([]int{})},
		"condemned":     {from: "leases"},
		"pick":          {text: record([]byte("of another parting"))},
		"drill":         {text: record([]byte("of another circle"))},
		"relays":        {text: "\n"},
		"strangers":     {text: "off\n"},
		"visitors":      {text: "off\n"},
		"imports":       {text: `[{"account":"of another circle","space":"nobody","stage":"done"}]`},
		"told":          {text: `{"keeper":"of another circle"}`},
		"ended links":   {text: "\x00\x00\x00\x00\x00\x00\x00\x70of a link that nobody has made.."},
		"sent":          {text: `{"sent":1000,"at":"1999-01-01T00:00:00Z"}`},
		"wish":          {text: `{"domain":"hens.invalid","since":"1999-01-01T00:00:00Z"}`},
		"seed":          {text: "timezone = \"Europe/Berlin\"\n"},
		"anew":          {text: "an earlier box: everything of the old circle is removed\n"},
		"installed":     {text: `{"release":"0.1","number":1}`},
		"release":       {text: "an update"},
		"offer":         {text: `{"number":1}`},
		"update notes":  {text: `{"postponed":"1999-01-01T00:00:00Z"}`},
		"arriving":      {name: path.Join(statedir.Updates, statedir.Arriving+"1"), text: "half an update"},
		"crash":         {text: "panic: on another day\n"},
		"socket":        {text: "no socket"},
	}
}

// plant leaves files of a kind on the card, as if from another day; none where it does not know how.
func (c Card) plant(kind string) (err error) {
	l, known := leftovers()[kind]
	if !known {
		return nil
	}
	k := kindsByName()[kind]
	if l.name == "" {
		l.name = k.Pattern
	}
	from := []string{""}
	if l.from != "" {
		from = filesOf(c.Yesterday, l.from)
	}
	for _, file := range from {
		shard, _, _ := strings.Cut(file, "-")
		name := strings.NewReplacer("{file}", file, "{base}", path.Base(file), "{stem}", strings.TrimSuffix(file, statedir.DotDB), "{shard}", shard).Replace(l.name)
		switch to := filepath.Join(c.Dir, name); {
		case l.text == "":
			err = copyFile(to, filepath.Join(c.Yesterday, file))
		case k.Note != statedir.NoNote:
			err = errors.Join(write(to, nil), atomicfile.Keep(to, []byte(l.text)))
		default:
			err = write(to, []byte(l.text))
		}
		if err != nil {
			return fmt.Errorf("plant %s: %w", kind, err)
		}
	}
	return nil
}

func kindsByName() map[string]statedir.Kind {
	kinds := map[string]statedir.Kind{}
	for _, k := range statedir.Kinds() {
		kinds[k.Name] = k
	}
	return kinds
}

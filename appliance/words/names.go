package words

import "redhen/provision/alphabet"

// Names lists names of files, each in quotes, and says how many more there are.
func (w *Words) Names(names []string, more int) string {
	var list []string
	for _, name := range names {
		list = append(list, w.Say("list.name", "name", alphabet.Shown(name)))
	}
	if more > 0 {
		list = append(list, w.Say("list.more", "n", more))
	}
	return w.List(list)
}

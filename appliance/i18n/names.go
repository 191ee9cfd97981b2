package i18n

import "redhen/provision/text/collation"

// Names lists names of files, each in quotes, and says how many more there are.
func (w *Words) Names(names []string, more int) string {
	var list []string
	for _, name := range names {
		list = append(list, w.Say("list.name", "name", collation.Shown(name)))
	}
	if more > 0 {
		list = append(list, w.Say("list.more", "n", more))
	}
	return w.List(list)
}

// Package commonmarktest has inputs for the tests of Markdown renderers.
package commonmarktest

import "strings"

// PathologicalInputs returns documents that make Markdown parsers slow or use much memory. n is the
// number of times that the pattern of each is repeated.
func PathologicalInputs(n int) map[string]string {
	r := strings.Repeat
	return map[string]string{
		"quotes": r(">", n), "lists": r("- ", n) + "a", "stars": r("*a ", n), "nested stars": r("*a **a ", n) + r(" a** a*", n), "mixed": r("*a_ ", n), "threes": "a**b" + r("c* ", n),
		"brackets": r("[", n) + r("]", n), "links": r("[a](", n), "angles": r("[a](<b", n), "pictures": r("![[]()", n), "comments": "a" + r("<!--", n), "ticks": r("`a``", n), "mails": r("a@", n),
		"cells": r("a|", n) + "\n" + r("-|", n) + "\n" + r("a\n", n), "references": "[a]: " + r("x", n) + "\n" + r("\n[a]\n", n), "definitions": r("[a]: b\n", n), "apostrophes": r("'a ", n),
	}
}

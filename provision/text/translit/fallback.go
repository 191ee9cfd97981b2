package translit

import (
	"crypto/sha256"
	"strings"
)

// FallbackWords returns two short words that are easy to say and type, for a name that has no
// usable letters. The same name gives the same words on every box and in every release.
func FallbackWords(name string) []string {
	sum := sha256.Sum256([]byte("redhen short name\x00" + normalize(strings.TrimSpace(name))))
	firstWords, secondWords := strings.Fields(fallbackFirstWords), strings.Fields(fallbackSecondWords)
	return []string{firstWords[int(sum[0])%len(firstWords)], secondWords[int(sum[1])%len(secondWords)]}
}

// The word lists of FallbackWords. Each has 64 words, so that a hash byte selects among them
// without bias. The words become part of generated addresses and login names, so they must never
// change.
const (
	fallbackFirstWords = `amber apple april autumn barn berry birch blue brave bright bronze calm cedar cherry clear clever
		cloud clover copper coral cosy crisp daisy dawn early east fern field forest fresh friendly garden
		gentle ginger golden good green happy hazel hill honey indigo ivory jolly kind lemon lilac little
		lucky maple merry mint misty moon north olive orange pear pine red river rose silver sunny`
	fallbackSecondWords = `badger beaver bee bison camel cat colt crane cricket crow deer dolphin donkey dove duck eagle
		falcon finch fox frog goat goose hamster hare hawk hen heron horse koala lamb lark lion
		llama lynx magpie mole moose mouse otter owl panda parrot pelican penguin pigeon pony puffin quail
		rabbit raven robin salmon seal sheep snail sparrow squirrel stork swallow swan tiger turtle whale wren`
)

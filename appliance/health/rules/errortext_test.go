package rules

import "testing"

// A box reports the error of a replica to other boxes as text. These are the texts that earlier
// releases send and recognize, so the errors must keep them.
func TestReplicaErrors_KeepTheTextsOfEarlierReleases(t *testing.T) {
	for text, recognize := range map[string]func(string) bool{
		"directory: command of an unknown kind":                    isNewerFormatError,
		"entry of kind 9: this version of redhen does not know it": isNewerFormatError,
		"the raft log is damaged":                                  isLogLostError,
		"the state file is damaged":                                isStateDamagedError,
		"the state file has rotted, and no other house has it now": isStateCorruptError,
	} {
		if !recognize("shard 7: " + text) {
			t.Errorf("%q is not recognized", text)
		}
	}
}

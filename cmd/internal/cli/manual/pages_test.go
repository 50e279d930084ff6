package manual

import "testing"

func TestAPageInAFolderOpensByItsName(t *testing.T) {
	t.Parallel()
	if got, _ := Find("abi"); got != "reference/abi" {
		t.Errorf("abi opens %q", got)
	}
}

package manual

import "testing"

func TestAMovedPageOpensByItsOldPath(t *testing.T) {
	t.Parallel()
	for released, current := range moved {
		if got, _ := Find(string(released)); got != current || got.Title() == "" {
			t.Errorf("%s opens %q, want the page %s", released, got, current)
		}
	}
}

func TestAPageThatMovedToAnotherFolderOpensByItsName(t *testing.T) {
	t.Parallel()
	if got, _ := Find("abi"); got != "reference/abi" {
		t.Errorf("abi opens %q", got)
	}
}

package manual

// moved maps the pages that a release had to where their text is now.
var moved = map[Page]Page{
	"upgrading-early": "upgrading",
}

package manual

// moved maps the pages that a release had to where their text is now.
var moved = map[Page]Page{
	"concepts/compression":       "concepts/messages",
	"concepts/job-output":        "concepts/jobs",
	"operations/admin":           "operations/embedding",
	"operations/large-modules":   "operations/rollouts",
	"operations/single-sign-on":  "operations/console",
	"reference/job-rules":        "concepts/jobs",
	"reference/python-workflows": "concepts/workflow-workers",
	"tutorials/canary":           "guide/10-deploy",
	"tutorials/database":         "guide/04-sql",
	"tutorials/dead-letters":     "guide/09-repair",
	"tutorials/dialogs":          "guide/05-dialog",
	"tutorials/http":             "guide/03-workflow",
	"tutorials/import":           "tutorials/go-library",
	"tutorials/invoice":          "guide/06-upload",
	"tutorials/jobs":             "concepts/jobs",
	"tutorials/node-workflows":   "tutorials/node",
	"tutorials/orders":           "guide/03-workflow",
	"tutorials/project":          "guide/01-start",
	"tutorials/python-workflows": "tutorials/python",
	"tutorials/testing":          "guide/08-test",
	"tutorials/webhook-to-api":   "guide/02-webhook",
	"upgrading-early":            "upgrading",
}

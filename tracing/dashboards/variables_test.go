package dashboards

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"
)

// variable is one of a dashboard.
type variable struct {
	Name, Definition, AllValue string
	Multi, IncludeAll          bool
	Hide                       int
}

// choice has the text that Grafana puts into queries for each variable, and under "NAME:values" what that stands for, a line each.
type choice map[string]string

// fill expands the variables of a query, for rates over window.
func (c choice) fill(query string, window time.Duration) string {
	pairs := []string{"$__rate_interval_ms", fmt.Sprint(window.Milliseconds()), "$__rate_interval", fmt.Sprint(window.Milliseconds(), "ms")}
	for name, text := range c {
		pairs = append(pairs, "$"+name, text)
	}
	return strings.NewReplacer(pairs...).Replace(query)
}

// text is what Grafana's Prometheus data source makes of values. It escapes a regular expression only if the variable can have several.
func (v variable) text(values ...string) string {
	if !v.Multi && !v.IncludeAll {
		return values[0]
	}
	var patterns []string
	for _, value := range values {
		patterns = append(patterns, strings.ReplaceAll(regexp.QuoteMeta(value), `\`, `\\`))
	}
	if len(patterns) == 1 {
		return patterns[0]
	}
	return "(" + strings.Join(patterns, "|") + ")"
}

// choices returns each combination of the values that the variables' own queries return, and "All" where a variable has that.
func (p prometheus) choices(b board) []choice {
	all := []choice{{}}
	for _, v := range b.Templating.List {
		query := regexp.MustCompile(`^label_values\((.*), (\w+)\)$`).FindStringSubmatch(v.Definition)
		if query == nil {
			continue
		}
		var longer []choice
		for _, c := range all {
			add := func(text string, values ...string) {
				with := maps.Clone(c)
				with[v.Name], with[v.Name+":values"] = text, strings.Join(values, "\n")
				longer = append(longer, with)
			}
			var values []string
			p.get("label/"+query[2]+"/values?match[]="+url.QueryEscape(c.fill(query[1], time.Minute)), &values)
			if v.AllValue != "" {
				add(v.AllValue, values...)
			} else if v.IncludeAll {
				add(v.text(values...), values...)
			}
			for i := 0; i < len(values) && v.Hide == 0; i++ {
				add(v.text(values[i]), values[i])
			}
		}
		all = longer
	}
	return all
}

// A namespace, plugin or queue may have a dot or a star in its name.
func TestOnlyAVariableThatGrafanaEscapesIsARegularExpression(t *testing.T) {
	for _, b := range boards(t) {
		text, err := json.Marshal(b)
		if err != nil {
			t.Fatal(err)
		}
		for _, v := range b.Templating.List {
			wrong := `=~\"$` + v.Name
			if v.Multi || v.IncludeAll {
				wrong = `=\"$` + v.Name
			}
			if strings.Contains(string(text), wrong) {
				t.Errorf("%s has %s", b.Title, wrong)
			}
		}
	}
}

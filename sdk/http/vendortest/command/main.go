// Command command is a WASI command without the SDK. It posts to the server whose URL is on standard input, and prints the response.
package main

import (
	"io"
	"log"
	"net/http"
	"os"
	"strings"
)

func main() {
	api, err := io.ReadAll(os.Stdin)
	if err != nil {
		log.Fatal(err)
	}
	client := &http.Client{Transport: http.DefaultTransport.(*http.Transport).Clone()}
	resp, err := client.Post(string(api)+"/echo", "text/plain", strings.NewReader("from a command"))
	if err != nil {
		log.Fatal(err)
	}
	defer resp.Body.Close()
	if _, err := io.Copy(os.Stdout, resp.Body); err != nil {
		log.Fatal(err)
	}
}

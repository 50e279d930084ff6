// Command openai streams a chat completion with openai-go, which finds its key and URL in the environment.
package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/openai/openai-go/v3"

	"parley/sdk/http/vendortest/internal/dispatch"
)

var client = openai.NewClient()

func init() { dispatch.Handle(map[string]dispatch.Use{"openai": useOpenAI}) }

func main() {}

func useOpenAI(ctx context.Context, _ string) (string, error) {
	stream := client.Chat.Completions.NewStreaming(ctx, openai.ChatCompletionNewParams{
		Messages: []openai.ChatCompletionMessageParamUnion{openai.UserMessage("Write an epic")},
		Model:    openai.ChatModelGPT4o,
	})
	var answer strings.Builder
	for stream.Next() {
		answer.WriteString(stream.Current().Choices[0].Delta.Content)
	}
	return fmt.Sprint(strings.Count(answer.String(), "word "), " tokens"), stream.Err()
}

// An agent with two parallel tool calls and then a streamed answer, with the telemetry of the package ai.
import { LegacyOpenTelemetry, OpenTelemetry } from "@ai-sdk/otel";
import { trace } from "@opentelemetry/api";
import { generateText, simulateReadableStream, stepCountIs, streamText, tool } from "ai";
import { z } from "zod";

const usage = { inputTokens: { total: 3 }, outputTokens: { total: 5 } };
const finish = (unified) => ({ finishReason: { unified, raw: unified }, usage, warnings: [] });
const call = (city) => ({ type: "tool-call", toolCallId: city, toolName: "weather", input: JSON.stringify({ city }) });
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

async function traced(name, ms, result) {
  await sleep(ms);
  trace.getTracer("agent").startSpan(name).end();
  return result;
}

const model = {
  specificationVersion: "v4",
  provider: "mock",
  modelId: "small",
  supportedUrls: {},
  doGenerate: ({ prompt }) =>
    traced("request", 1, prompt.length === 1 ? { content: [call("Oslo"), call("Atlantis")], ...finish("tool-calls") } : { content: [{ type: "text", text: "cold" }], ...finish("stop") }),
  doStream({ prompt }) {
    const text = [{ type: "text-start", id: "1" }, { type: "text-delta", id: "1", delta: "warm" }, { type: "text-end", id: "1" }];
    const chunks = prompt.length === 1 ? [call("Rome"), { type: "finish", ...finish("tool-calls") }] : [...text, { type: "finish", ...finish("stop") }];
    return traced("request", 1, { stream: simulateReadableStream({ chunks }) });
  },
};

const weather = tool({
  inputSchema: z.object({ city: z.string() }),
  async execute({ city }) {
    await traced(`look up ${city}`, 10 - city.length);
    if (city === "Atlantis") throw new Error("no such city");
    return 4;
  },
});

export async function ask() {
  for (const integration of [new OpenTelemetry(), new LegacyOpenTelemetry()]) {
    const request = { model, prompt: "weather?", tools: { weather }, stopWhen: stepCountIs(3), telemetry: { integrations: [integration] } };
    await trace.getTracer("agent").startActiveSpan("ask", async (span) => {
      await generateText(request);
      for await (const _ of streamText(request).textStream);
      span.end();
    });
  }
}

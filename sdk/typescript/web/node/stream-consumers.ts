import { toBuffer } from "./bytes";

export const arrayBuffer = (stream: ReadableStream) => new Response(stream).arrayBuffer();
export const blob = (stream: ReadableStream) => new Response(stream).blob();
export const buffer = (stream: ReadableStream) => new Response(stream).bytes().then(toBuffer);
export const json = (stream: ReadableStream) => new Response(stream).json();
export const text = (stream: ReadableStream) => new Response(stream).text();

export default { arrayBuffer, blob, buffer, json, text };

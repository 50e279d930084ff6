// An XML parser. The browser build of the AWS SDK reads every XML response with it.
import { DOMParser as XmlParser } from "@xmldom/xmldom";
import { unsupported } from "../runtime/unsupported";

export { Node } from "@xmldom/xmldom";

export class DOMParser {
  parseFromString(text: string, type: string) {
    if (type === "text/html") throw unsupported("Parsing HTML with DOMParser", "use a package such as linkedom or parse5");
    return new XmlParser({
      locator: false,
      // The default follows XML 1.1, and would also change U+0085 and U+2028, which an S3 key may contain.
      normalizeLineEndings: (source) => source.replace(/\r\n?/g, "\n"),
      // The default logs the error and goes on. Warnings are also about valid text, such as U+FFFD.
      onError(level, message) {
        if (level !== "warning") throw new SyntaxError(message);
      },
    }).parseFromString(text, type);
  }
}

// Takes the place of the package @exodus/bytes in whatwg-url. Its legacy encodings would add 300 KB to every module, and URL only uses UTF-8.
const escapeByte = (character: string) => `%${character.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`;

/** Escapes controls, all that is not ASCII, and the characters of `alsoEscaped`. */
export function percentEncodeAfterEncoding(_encoding: string, text: string, alsoEscaped: string): string {
  return text.toWellFormed().replace(/[^ -~]|[ "#'<>]/gu, (character) => {
    if (character > "\x7f") return encodeURIComponent(character);
    return character < " " || character === "\x7f" || alsoEscaped.includes(character) ? escapeByte(character) : character;
  });
}

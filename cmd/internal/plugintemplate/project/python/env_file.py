"""Reads .env as parley dev does. python-dotenv differs on quotes, $ and backslashes, which would change a password."""

import os
import re
import sys
from pathlib import Path

ASSIGNMENT = re.compile(r"\s*(?:export[ \t]+)?((?a:[\w.]+))[ \t]*(?:=|: )(\s*)")
QUOTED = re.compile(r"""(?:'([^']*)'|"((?:\\.|[^"\\])*)")[^\S\n]*(?:#[^\n]*)?(?=\n|\Z)""", re.DOTALL)
ESCAPES = {r"\$": "$", r"\n": "\n", r"\r": "\r", r"\t": "\t", r"\"": '"', r"\\": "\\"}


def load_env(folder: Path = Path(__file__).parent) -> None:
    """Sets the variables that the real environment lacks. A line that cannot be read gets a warning."""
    for name in (".env.local", ".env.development", ".env.development.local"):
        if (folder / name).exists():
            print(f"{name} is ignored: put its variables in .env", file=sys.stderr)
    if not (folder / ".env").is_file():
        return
    data = (folder / ".env").read_bytes()
    encoding = "utf-16" if data[:2] in (b"\xff\xfe", b"\xfe\xff") else "utf-8-sig"
    rest = re.sub(r"\r\n?", "\n", data.decode(encoding, "replace"))
    values: dict[str, str] = {}
    line = 1
    while rest:
        statement, problem = assign(rest, values)
        if problem:
            print(f".env:{line} is ignored: {problem}", file=sys.stderr)
        if "\0" in statement:
            break
        line += statement.count("\n") + 1
        rest = rest[len(statement) + 1 :]
    os.environ.update({name: value for name, value in values.items() if not os.environ.get(name)})


def assign(text: str, values: dict[str, str]) -> tuple[str, str | None]:
    """Reads the comment or the assignment that text starts with. It returns that, and any problem with it."""
    line = text.partition("\n")[0]
    if "\0" in line:
        return line, "from here on the file is not UTF-8; save it as UTF-8"
    if line.strip()[:1] in ("", "#"):
        return line, None
    start = ASSIGNMENT.match(line)
    if not start:
        return line, "expected NAME=VALUE; put a value of several lines in quotes"
    name, space = start.groups()
    bare, quoted = line[start.end() :], QUOTED.match(text, start.end())
    statement = text[: quoted.end()] if quoted else line
    if not quoted:
        value = expand(re.sub(r"\s#.*", "", space + bare).strip(), {r"\$": "$"}, values)
    else:
        value = quoted[1] if quoted[2] is None else expand(quoted[2], ESCAPES, values)
    values.pop(name, None)  # after a problem, an earlier line's value is not what was meant either
    if "\0" in statement or "\ufffd" in statement:
        return statement, "the value is not UTF-8 text; save the file as UTF-8"
    if not quoted and bare.startswith(("'", '"')):
        return line, "a quote is not closed, or text follows it; put the value in the other kind of quotes"
    if bare.startswith(tuple("`\u201c\u201d\u201e\u2018\u2019")):
        return line, "the value starts with a backtick or a curly quote; put it in ' or \" quotes"
    if value is None:
        return statement, "a $ is ambiguous; write ${NAME} for a variable that is already set, or put the value in single quotes"
    values[name] = value
    return statement, None


def expand(value: str, escapes: dict[str, str], values: dict[str, str]) -> str | None:
    """Replaces escapes and references to variables. It returns None if a $ is ambiguous."""
    parts = re.split(r"(\\.|\$\{\w*\}?|\$\w+)", value, flags=re.ASCII)
    for i in range(1, len(parts), 2):
        use, name = parts[i], parts[i].strip("${}")
        known = os.environ.get(name) or values.get(name)
        if use.startswith("\\"):
            parts[i] = escapes.get(use, use)
        elif known is not None and use.endswith("}"):
            parts[i] = known
        elif known is not None or "{" in use:
            return None
    return "".join(parts)

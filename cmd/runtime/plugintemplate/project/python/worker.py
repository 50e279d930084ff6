from dotenv import dotenv_values, load_dotenv
from parley_client import Client

from workflows import WORKFLOWS

if __name__ == "__main__":
    for name, value in dotenv_values().items():
        if value and value.startswith("`"):  # Node's tools take backticks as quotes, and python-dotenv does not
            raise SystemExit(f".env: write the value of {name} in single quotes")
    load_dotenv()  # the real environment wins
    Client().workflow("shop", WORKFLOWS)  # the client reads PARLEY_URL and PARLEY_TOKEN
